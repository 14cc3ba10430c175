import ArgumentParser
import ClusterModel
import EmulatedDisks
import Foundation
import Testing

@testable import HostSetup
@testable import apus

@Suite("The plan of apus init")
final class InitPlanTests {
    /// A volume cannot be in /tmp if that is a tmpfs.
    private let directory = "/var/tmp/apus-init-\(UUID())"
    private let standalone = SingleServer.State(node: NodeName(unchecked: "n1"), address: "192.0.2.1")

    init() throws { try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true) }
    deinit { try? FileManager.default.removeItem(atPath: directory) }

    private func makePlan(_ options: String, on state: SingleServer.State?) async throws -> InitPlan {
        try await InitPlan(InitCommand.parse(options.split(separator: " ").map(String.init)), on: state)
    }

    @Test("A repeated command plans only the remaining steps, and planning creates nothing") func remainingSteps() async throws {
        let options = "--volume \(directory)/new/local.img --size 1GiB"
        var state = standalone
        var plan = try await makePlan(options, on: state)
        #expect(plan.cluster?.rawValue == "n1" && plan.volume?.byteCount == 1 << 30 && plan.user?.rawValue == "admin")
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory).isEmpty)
        #expect(plan.warnings.contains { $0.contains("--cluster") })
        #expect(try await makePlan(options + " --cluster prod", on: state).warnings.isEmpty)
        state.cluster = "n1"
        plan = try await makePlan(options, on: state)
        #expect(plan.cluster == nil && plan.steps.count == 2)
        state.volumes = [DiskID("disk"): "local"]
        #expect(try await makePlan("", on: state).steps == ["Add the administrator admin."])
        state.users = [try UserName("anna"): .administrator]
        #expect(try await makePlan("", on: state).steps.isEmpty)
    }

    @Test("Options that contradict the existing setup are rejected") func conflicts() async throws {
        var state = standalone
        state.cluster = "n1"
        state.volumes = [DiskID("disk"): "local"]
        state.users = [try UserName("tom"): .operator]
        for options in ["--name n2", "--cluster other", "--address 192.0.2.2", "--user tom", "--volume \(directory)/other.img"] {
            await #expect(throws: CommandFailure.self, "\(options)") { try await self.makePlan(options, on: state) }
        }
        state.nodeCount = 2
        await #expect(throws: CommandFailure.self) { try await self.makePlan("", on: state) }
    }

    @Test("Invalid input is rejected") func invalidInput() async throws {
        try Data("data".utf8).write(to: URL(filePath: directory + "/used"))
        for options in ["used --size 1GiB", "new --size 900TiB", "new --size 1GiB --label a/b", "new --size 1GiB --host"] {
            await #expect(throws: (any Error).self, "\(options)") {
                try await self.makePlan("--volume \(self.directory)/\(options)", on: self.standalone)
            }
        }
        let failure = await #expect(throws: CommandFailure.self) { try await self.makePlan("--name n1 --address 192.0.2.77", on: nil) }
        #expect(failure?.message?.contains("not a network address") == true)
    }

    @Test("The default path becomes a directory or stays a file, and names the same volume afterward", arguments: [false, true])
    func defaultLayout(hasFile: Bool) async throws {
        let path = directory + "/volumes/local.img"
        if hasFile { _ = try await LocalDiskStore.create(at: path, byteCount: 32 << 20) }
        try FirstVolume.createDirectory(at: path)
        if !hasFile {
            #expect(try await makePlan("--volume \(path) --size 32MiB", on: standalone).volume?.path == path)
            _ = try await LocalDiskStore.create(at: path, byteCount: 32 << 20)
        }
        #expect(FileManager.default.fileExists(atPath: path + "/disks.json") != hasFile)
        let found = try #require(try await LocalDiskStore.identify(at: path))
        var state = standalone
        (state.cluster, state.volumes) = ("n1", [found.id: "local"])
        #expect(try await makePlan("--volume \(path) --size 32MiB", on: state).volume == nil)
        #expect(found.path == path)
    }

    @Test("The default size leaves at least half of the free space") func defaultSize() throws {
        #expect(try FirstVolume.defaultSize(at: directory, freeBytes: 101 << 30) == 50 << 30)
        #expect(throws: SetupError.self) { try FirstVolume.defaultSize(at: "file", freeBytes: 2_047 << 20) }
    }

    @Test("The advice names only a bridge that has an uplink") func networkAdvice() throws {
        func add(_ paths: String...) throws {
            for path in paths { try FileManager.default.createDirectory(atPath: "\(directory)/\(path)", withIntermediateDirectories: true) }
        }
        try add("lo", "eno1/device", "docker0/bridge", "docker0/lower_veth0", "veth0")
        #expect(NetworkAdvice(directory: directory).text.contains("--uplink eno1"))
        try add("bond0/lower_eno1", "vmbr0/bridge", "vmbr0/lower_bond0")
        #expect(NetworkAdvice(directory: directory).text.contains("bridge: vmbr0"))
    }
}
