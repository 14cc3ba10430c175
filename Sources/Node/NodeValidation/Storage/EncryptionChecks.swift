import ClusterModel
import DiskImages
import Validation

/// Checks that each node can create and open LUKS containers. It does not use a key of the cluster.
enum EncryptionChecks: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [EncryptionQuestion.self]
    static let tests = [NodeTest(StorageCatalogue.encryption, deadline: .seconds(180), .whole(run))]

    @Sendable private static func run(_ context: StepContext) async throws -> TestOutcome {
        // The key of one node is sufficient, so that a node is tested before it joins.
        guard context.facts.answers.contains(where: { $0.storage.hasEncryptionKey == true }) else {
            return .notApplicable("The cluster has no encryption key.")
        }
        let findings = try await context.facts.answers.map(\.node).concurrentMap(atMost: 8) { node in
            finding(on: node, try await context.ask(EncryptionQuestion(), of: node))
        }
        return .judged(findings) { "\($0) cannot encrypt disks" }
    }

    static func finding(on node: NodeName, _ evidence: EncryptionQuestion.Evidence) -> ValidationFinding {
        guard let problem = evidence.problem else { return .pass(.node(node), "\(node) can create and read LUKS containers.") }
        return .failure(.node(node), "\(node) cannot encrypt disks. \(problem)")
    }
}

/// Writes a block to a LUKS container in memory, and reads it back.
struct EncryptionQuestion: ProbeQuestion {
    struct Evidence: Hashable, Sendable, Codable {
        /// Why the test failed; nil if it passed.
        var problem: String?
    }
    static let name = "encryption"

    func answer(_ context: ProbeContext) async throws -> Evidence { try await Self.roundTrip() }

    static func roundTrip() async throws -> Evidence {
        let block = (0..<4_096).map { UInt8(truncatingIfNeeded: $0) }
        let container = MemoryContainer(byteCount: LUKSHeader.byteCount + (1 << 20))
        do {
            let plaintext = try await LUKSBytes.temporary(in: container)
            try await plaintext.write(block, at: 0)
            let stored = await container.read(at: LUKSHeader.byteCount, count: block.count)
            guard stored != block, stored.contains(where: { $0 != 0 }) else { return Evidence(problem: "QEMU wrote no encrypted data.") }
            let isIntact = try await plaintext.read(at: 0, count: block.count) == block
            return Evidence(problem: isIntact ? nil : "The decrypted data differs from the written data.")
        } catch {
            try Task.checkCancellation()
            return Evidence(problem: "\(error)")
        }
    }
}

/// A small disk in memory.
private actor MemoryContainer: ImageBytes {
    nonisolated let byteCount: UInt64
    nonisolated let blockByteCount = 512
    private var content: [UInt8]

    init(byteCount: UInt64) {
        self.byteCount = byteCount
        content = [UInt8](repeating: 0, count: Int(byteCount))
    }

    func read(at offset: UInt64, count: Int) -> [UInt8] { Array(content[Int(offset)..<Int(offset) + count]) }
    func write(_ bytes: [UInt8], at offset: UInt64) { content.replaceSubrange(Int(offset)..<Int(offset) + bytes.count, with: bytes) }
    func zero(at offset: UInt64, count: UInt64) {
        content.replaceSubrange(Int(offset)..<Int(offset + count), with: repeatElement(0, count: Int(count)))
    }
    func synchronize() {}
}
