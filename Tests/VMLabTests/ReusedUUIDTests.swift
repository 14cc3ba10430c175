import ClusterAPI
import ClusterModel
import Foundation
import Testing

@testable import ClusterTesting

/// Goal: a VM never shares its blocks with a deleted VM that has the same UUID.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct ReusedUUIDTests {
    @Test("a new VM purges the deleted VM with its UUID", .timeLimit(.minutes(4)))
    func recreate() async throws {
        let folder = try TemporaryPath.directory("uuid", in: "/tmp")
        let definition = "{name: web, uuid: \(UUID()), memory: 128MiB, disks: [{name: root, size: 8MiB}]}"
        try definition.write(toFile: folder.path + "/web.yaml", atomically: true, encoding: .utf8)
        try await ShellLab.with(in: folder.path) { shell in
            try await shell.run("apus vm create web.yaml && apus vm delete web --yes")
            try await shell.refuse("apus vm create web.yaml --volume missing", with: "missing")
            #expect(try await shell.client.call(Endpoints.deletedMachines).count == 1)
            try await shell.run("apus vm create web.yaml && apus vm start web")
            #expect(try await shell.client.call(Endpoints.deletedMachines).isEmpty)
        }
    }
}
