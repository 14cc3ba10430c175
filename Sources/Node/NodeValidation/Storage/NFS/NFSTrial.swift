import ClusterModel
import Executors
import Foundation
import Validation

/// The steps of the NFS tests on one share. ``NFSChecks`` evaluates their results.
struct NFSTrial: Sendable {
    /// An operation that failed on a node, which ends the test of the share.
    struct Failure: Error {
        var node: NodeName
        var problem: String
    }

    let share: FileShare
    /// The nodes that have the share in their configuration. A node mounts it only after it has joined.
    let nodes: [NodeName]
    let context: StepContext

    func export() async throws -> [ValidationFinding] {
        let results = try await nodes.concurrentMap { try await ask($0, .inspect("\($0)"), on: markerFile(of: $0)) }
        let writers = zip(nodes, results).filter { $0.1.problem == nil }.map(\.0)
        return try await Array(zip(nodes, results)).concurrentMap { node, result in
            var unseen: NodeName?
            if result.problem == nil, let first = writers.first, first != node {
                unseen = try await require(node, .read, on: markerFile(of: first)).text == "\(first)" ? nil : first
            }
            let mount = context.inventory(of: node)?.storage.shares.last { $0.path == share.name.mountPoint }
            return NFSChecks.export(share, on: node, mount: mount, result, missesFileOf: unseen)
        }.flatMap(\.self)
    }

    /// Each node holds a lock against the next one.
    func locks() async throws -> [ValidationFinding] {
        guard nodes.count > 1 else { return [needsTwoNodes] }
        var results: [ShareTests.Locking] = []
        for (index, holder) in nodes.enumerated() {
            let (other, file) = (nodes[(index + 1) % nodes.count], "nfs-lock-\(index)")
            guard let lock = try await require(holder, .lock, on: file).lock else {
                throw Failure(node: holder, problem: "The server denied a lock that no node holds.")
            }
            let isShared = try await canLock(file, on: other)
            _ = try await context.ask(ShareUnlockQuestion(lock: lock), of: holder)
            let isReleased = try await poll(within: ProbePatience.probe, every: .milliseconds(200)) { try await canLock(file, on: other) }
            results.append(ShareTests.Locking(holder: holder, other: other, gotMeanwhile: isShared, gotAfterwards: isReleased))
        }
        return NFSChecks.locks(share, results)
    }

    func writes() async throws -> [ValidationFinding] {
        try await nodes.asyncMap { node in
            let result = try await require(node, .write("", blocks: NFSChecks.writeCount), on: "nfs-writes")
            return NFSChecks.writes(share, on: node, meanMilliseconds: result.writeMilliseconds ?? .infinity)
        }
    }

    /// The nodes overwrite the same block in turn. From the second turn on, a cache could return the previous content.
    func coherence() async throws -> [ValidationFinding] {
        guard nodes.count > 1 else { return [needsTwoNodes] }
        var reads: [ShareTests.Look] = []
        for (turn, writer) in (nodes + nodes).enumerated() {
            let text = "\(writer) \(turn)"
            _ = try await require(writer, .write(text, blocks: 1), on: "nfs-coherence")
            reads += try await context.observers.of(writer, among: nodes).concurrentMap { reader in
                let read = try await require(reader, .read, on: "nfs-coherence").text
                return ShareTests.Look(writer: writer, reader: reader, wrote: text, read: read)
            }
        }
        return nodes.map { node in NFSChecks.coherence(share, on: node, reads.filter { $0.reader == node }) }
    }

    private var needsTwoNodes: ValidationFinding {
        .notApplicable(FindingSubject(item: share.name.rawValue), "Only one node mounts the share.")
    }

    private func markerFile(of node: NodeName) -> String { "nfs-export-\(nodes.firstIndex(of: node) ?? 0)" }

    private func canLock(_ file: String, on node: NodeName) async throws -> Bool {
        guard let lock = try await require(node, .lock, on: file).lock else { return false }
        _ = try await context.ask(ShareUnlockQuestion(lock: lock), of: node)
        return true
    }

    private func ask(_ node: NodeName, _ operation: NFSQuestion.Operation, on file: String) async throws -> NFSQuestion.Evidence {
        try await context.ask(NFSQuestion(share: share.name, file: file, operation: operation), of: node)
    }

    private func require(_ node: NodeName, _ operation: NFSQuestion.Operation, on file: String) async throws -> NFSQuestion.Evidence {
        let evidence = try await ask(node, operation, on: file)
        if let problem = evidence.problem { throw Failure(node: node, problem: problem) }
        return evidence
    }
}
