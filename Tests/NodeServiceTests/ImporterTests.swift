import ClusterAPI
import ClusterModel
import Foundation
import Logging
import MachineRules
import Processes
import SeededRandom
import TestSupport
import Testing

@testable import VMImporter

@Suite("Plans, records and SSH keys of imports")
final class ImporterTests: Sendable {
    private let directory = TemporaryPath("importer")
    private let store: ImportStore
    private let planner: ImportPlanner

    init() throws {
        let node = NodeName(unchecked: "n1")
        store = try ImportStore(stateDirectory: directory.path)
        planner = ImportPlanner(access: SourceAccess(directory: store.directory, node: node), node: node)
    }

    private func request() throws -> ImportRequest {
        let domain = """
            <domain type='kvm'><name>web</name><memory unit='MiB'>128</memory><devices>
            <disk type='file' device='disk'><source file='\(directory)/web.raw'/><target dev='vda' bus='virtio'/></disk>
            <interface type='bridge'><source bridge='lan'/></interface><interface type='bridge'><source bridge='dmz'/></interface>
            </devices></domain>
            """
        try Data(domain.utf8).write(to: URL(filePath: directory.path + "/web.xml"))
        return ImportRequest(source: directory.path + "/web.xml")
    }

    @Test("A plan maps its own networks, and reports a missing disk")
    func plan() async throws {
        var request = try request()
        (request.bridges, request.defaultBridge) = (["lan": "network:office", "of another VM": "br9"], "br0")
        let preview = try await planner.plan(request).preview
        let links: [String] = preview.networks.map { "\($0.name)=\($0.bridge)" }
        #expect(links == ["lan=network:office", "dmz=br0"])
        #expect(preview.definition.interfaces.first?.network != nil)
        #expect(preview.problems.count == 1)
        request.isWarm = true
        for invalid in [request, ImportRequest(source: "web.xml")] {
            await #expect(throws: APIError.self) { try await self.planner.plan(invalid) }
        }
    }

    @Test("A damaged file does not hide other records, and a locked source keeps its record", arguments: [false, true])
    func records(isThin: Bool) async throws {
        var request = try request()
        request.isThin = isThin
        var record = ImportRecord(
            request: request, creation: try await planner.plan(request).creation, life: ImportLife(.warm), user: "anna")
        (record.life.phase, record.life.mayBeLocked, record.endedAt) = (.completed, true, Date())
        try store.save(record)
        try Data("{".utf8).write(to: URL(filePath: store.directory + "/damaged.json"))
        #expect(try store.load(logger: Logger(label: "test")) == [record])
        #expect(record.creation.definition.disks.map(\.isThin) == [isThin ? true : nil])
        let isReadByOlderVersions = FileManager.default.fileExists(atPath: "\(store.directory)/\(record.id).json")
        #expect(isReadByOlderVersions == !isThin)
        #expect(!record.isExpired(at: .distantFuture))
        record.life.phase = .rolledBack
        #expect(record.isExpired(at: .distantFuture))
    }

    @Test("A cutover is overdue after 10 minutes, plus the shutdown timeout if the source is locked")
    func overdueCutover() async throws {
        let request = try request()
        var record = ImportRecord(
            request: request, creation: try await planner.plan(request).creation, life: ImportLife(.warm), user: "anna")
        let date = Date(timeIntervalSince1970: 1_000_000)
        record.cutoverRequestedAt = date
        record.cutover = CutoverRequest(timeoutSeconds: 60)
        let cases: [(Double, Bool, Bool)] = [
            (600, false, false), (601, false, true), (660, true, false), (661, true, true), (-601, false, true),
        ]
        for (age, isLocked, isOverdue) in cases {
            record.life.mayBeLocked = isLocked
            #expect(record.isCutoverOverdue(at: date.addingTimeInterval(age)) == isOverdue, "\(age)")
        }
    }

    @Test("Only the confirmed host key is trusted, with the fingerprint that OpenSSH prints")
    func keys() async throws {
        let access = planner.access
        let key = try await access.publicKey()
        #expect(try await access.publicKey() == key)
        let printed = try await ChildProcess("ssh-keygen", ["-lf", "-"]).run(input: .text(key + "\n"), output: .collected(limit: 4_096))
        let offered = HostKey.parse("# old:22 SSH-2.0\nold \(key)\nold ssh-rsa AAAA\n")
        await #expect(throws: APIError.self) { try await access.trust("SHA256:", among: offered) }
        try await access.trust(offered[1].fingerprint, among: offered)
        try await access.trust(printed.output, among: offered)
        #expect(try access.trustedKeys() == [offered[0]])
    }

    @Test("Any output of a key scan is stored as it was parsed")
    func scans() throws {
        var random = SeededGenerator(seed: 85)
        let parts = ["[Old]:2222 ", "ssh-rsa ", "AAAA", "QQ==", " ", "\n", "\r\n", "#", "é"]
        for _ in 0..<2_000 {
            let text = (0..<20).compactMap { _ in random.pick(parts) }.joined()
            let keys = HostKey.parse(text)
            try #require(HostKey.parse(keys.map(\.line).joined()) == keys, "\(text)")
        }
    }

    @Test("500 imports copy two at a time, in order")
    func slots() throws {
        let slots = CopySlots()
        let ids = (0..<500).map { _ in UUID() }
        let admitted = ids.filter(slots.request)
        #expect(admitted == Array(ids.prefix(2)))
        for index in 0..<497 {
            slots.release(ids[index])
            let isInOrder = !slots.request(for: ids[index + 3]) && slots.request(for: ids[index + 2])
            try #require(isInOrder)
        }
    }
}
