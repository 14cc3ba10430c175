import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: no request takes the UUID or the space of a deleted VM before its retention period has ended.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct ReusedUUIDTests {
    @Test("a deleted VM stays until it is purged by name, or until it has expired and a request then fits", .timeLimit(.minutes(4)))
    func recreate() async throws {
        let folder = try TemporaryPath.directory("uuid", in: "/tmp")
        let definition = "{name: web, uuid: \(UUID()), memory: 128MiB, disks: [{name: root, size: 8MiB}]}"
        try definition.write(toFile: folder.path + "/web.yaml", atomically: true, encoding: .utf8)
        try await ShellLab.with(in: folder.path, csvGiB: 1) { shell in
            try await shell.run("apus vm create web.yaml && apus vm delete web --yes")
            try await shell.refuse("apus vm create web.yaml", with: "apus vm purge")
            let kept = try #require(try await shell.client.call(Endpoints.deletedMachines).first)
            #expect(kept.keptUntil?.timeIntervalSince(kept.deletedAt).rounded() == Double(RetentionPeriod.defaultSeconds))

            // Each of these VMs fits only in the space of the previous one.
            let size = try #require(try await shell.client.disks().compactMap(\.freeByteCount).first) >> 20
            func create(_ name: String, mebibytes: UInt64) -> String {
                "echo '{name: \(name), memory: 64MiB, disks: [{name: root, size: \(mebibytes)MiB}]}' >vm.yaml; apus vm create vm.yaml"
            }
            try await shell.run("\(create("first", mebibytes: size)); apus vm delete first --yes; apus cluster retention --deleted-vms 1s")
            try await shell.refuse(create("second", mebibytes: size), with: "apus vm purge")
            try await shell.run("apus vm purge first --yes; \(create("second", mebibytes: size)); apus vm delete second --yes")
            try await requireEventually(within: 60) { try await shell.client.call(Endpoints.deletedMachines).first?.isExpired == true }
            try await shell.refuse(create("huge", mebibytes: 20 << 20), with: "would not be enough")
            #expect(try await shell.client.call(Endpoints.deletedMachines).count == 2)
            try await shell.run(create("third", mebibytes: size))
            #expect(try await shell.client.call(Endpoints.deletedMachines).map(\.definition.id) == [kept.definition.id])

            try await shell.run("apus vm purge web --yes && apus vm create web.yaml && apus vm start web")
            let purges = try await shell.client.events(after: 0).filter { $0.code == EventCode.vmPurged.rawValue }
            #expect(purges.map { $0.machine?.rawValue } == ["first", "second", "web"])
            #expect(purges.map { $0.user == nil } == [false, true, false])
        }
    }
}
