import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// A cluster burns down, and other hosts get its machines from a backup.
///
/// Goal: what a guest has written is there again, and never do two clusters write to one disk.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct RestoreTests {
    private static let web = VMName(unchecked: "web")
    private static let late = VMName(unchecked: "late")

    @Test("Refused while the old cluster lives; then its machine goes on at other nodes with all that it had", .timeLimit(.minutes(10)))
    func burnt() async throws {
        try await TestLab.run(prefix: labPrefix.own, nodes: 4) { try await tell($0) }
    }

    private func tell(_ lab: Lab) async throws {
        let (old, new) = (Array(lab.nodes.prefix(2)), Array(lab.nodes.suffix(2)))
        let client = NodeClient(socketPath: old[0].apiSocket).waiting(.seconds(60))
        try await lab.formCluster(of: old, witness: .disk(try await lab.diskID(lun: 1)))
        try await lab.makeVolume()
        let options = ["apus.journal=40:/dev/vda:\(LabGuest.journalOffset):\(GuestMachine.journalByteCount)"]
        try await MinimalGuest.build(lab.tools).makeImage(at: old[0].stateFolder + "/guest.img", options: options)
        let id = UUID()
        _ = try await client.createMachine(CreateMachineRequest(definition: Self.definition(Self.web, id), image: GuestMachine.image))
        _ = try await client.startMachine(Self.web)
        try await requireEventually(within: 120, every: 500, "Its guest does not write.") { try await journal(client, id, lab).records > 0 }
        let user = UserName(unchecked: "anna")
        try await client.call(Endpoints.setUser, user, body: UserRequest(role: .administrator, password: Secret("correct horse")))

        let backup = String(decoding: try APICoding.readableEncoder.encode(try await client.call(Endpoints.backUpCluster)), as: UTF8.self)
        _ = try await client.createMachine(CreateMachineRequest(definition: Self.definition(Self.late, UUID())))

        let process = old.flatMap { $0.processes(of: id) }
        let refusal = await #expect(throws: APIError.self) { try await create(new, from: backup) }
        #expect(
            refusal?.message.contains("still running: its certificates are still presented by n1, n2.") == true, "\(refusal?.message ?? "")"
        )
        // Cut off from it, the new nodes see no more than its witness.
        try await lab.split(.cluster, into: [old.map(\.name), new.map(\.name)])
        let beat = await #expect(throws: APIError.self) { try await create(new, from: backup) }
        #expect(beat?.message.contains("its witness still receives heartbeats from n1, n2.") == true, "\(beat?.message ?? "")")
        try await lab.join(.cluster)
        #expect(try await NodeClient(socketPath: new[0].apiSocket).membership().state == .free)
        #expect(process.count == 1 && old.flatMap { $0.processes(of: id) } == process)

        let before = try await journal(client, id, lab)
        for node in old {
            try await node.powerOff()
            try FileManager.default.removeItem(atPath: node.stateFolder + "/cluster")
        }
        let message = try await create(new, from: backup)
        #expect(message.contains("1 of the 1 VMs") && message.contains("not in the backup, and were left unchanged: late"), "\(message)")
        let other = NodeClient(socketPath: new[1].apiSocket).waiting(.seconds(60))
        let isOff = try await eventually(within: 30) { try await other.machine(Self.web).state == .stopped }
        let found = try await other.machine(Self.web)
        #expect(isOff, "\(found)")
        #expect(try await other.call(Endpoints.users).map(\.name) == [user])

        let order = RestoreClusterRequest(backup: backup, formerNodesAreOff: true, start: true)
        let started = try await other.waiting(.seconds(180)).complete(other.call(Endpoints.restoreCluster, body: order))
        try await expectEventually(within: 120, every: 500, "\(started)") { try await journal(other, id, lab).last > before.last }
        let after = try await journal(other, id, lab)
        #expect(after.good, "\(after)")
        let volumes = try await other.disks().first { $0.content.label == "csv1" }
        #expect(volumes?.extents.map(\.name).sorted() == ["late/root", "web/root"])
    }

    private static func definition(_ name: VMName, _ id: UUID) -> VMDefinition {
        VMDefinition.sample(name, id: id, memoryMiB: 256, disks: [VMDisk(name: "root", byteCount: 64 << 20)])
    }

    private func create(_ nodes: [LabNode], from backup: String) async throws -> String {
        var tokens: [String] = []
        for node in nodes.dropFirst() {
            tokens.append(try await NodeClient(socketPath: node.apiSocket).call(Endpoints.makeToken, body: TokenRequest()).token)
        }
        let client = NodeClient(socketPath: nodes[0].apiSocket).waiting(.seconds(60))
        let request = CreateClusterRequest(
            name: ClusterName(unchecked: "phoenix"), nodes: nodes.map(\.name), tokens: tokens, force: true, validation: .skipped,
            restore: RestoreClusterRequest(backup: backup, formerNodesAreOff: true))
        return try await client.waiting(.seconds(180)).complete(client.call(Endpoints.createCluster, body: request))
    }

    /// Reads the guest's journal on the SAN at one moment.
    private func journal(_ client: NodeClient, _ id: UUID, _ lab: Lab) async throws -> JournalReport {
        let extent = try #require(try await client.machine(Self.web).machine.extents["root"])
        let stopped = lab.nodes.flatMap { $0.processes(of: id) }
        // A guest that writes while it is read would look as if records were missing.
        for process in stopped { kill(process, SIGSTOP) }
        defer { for process in stopped { kill(process, SIGCONT) } }
        try await Task.sleep(for: .milliseconds(20))
        let file = try #require(FileHandle(forReadingAtPath: lab.backingFile(lun: 2)))
        try file.seek(toOffset: extent.byteOffset + LabGuest.journalOffset)
        let bytes = try #require(try file.read(upToCount: Int(GuestMachine.journalByteCount)))
        let copy = try lab.scratchFolder() + "/journal"
        try bytes.write(to: URL(filePath: copy))
        return try await lab.journalReport(copy, offset: 0, byteCount: GuestMachine.journalByteCount)
    }
}

extension DiskContent {
    fileprivate var label: String? {
        if case .clusterSharedVolume(_, let label) = self { label } else { nil }
    }
}
