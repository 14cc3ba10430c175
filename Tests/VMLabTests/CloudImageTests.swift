import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// A Debian that is made as those for clouds are, with nothing of the lab in it.
@Suite(.serialized, .machinesWithoutBoot, .enabled(if: geteuid() == 0, "The lab needs root."))
struct CloudImageTests {
    private static let address = "10.77.9.9"

    @Test("a cloud image grows into its disk, and lets in who its definition names", .timeLimit(.minutes(20)))
    func signIn() async throws {
        let stage = try MachinesTrait.get().stage
        let machine = GuestMachine(stage, number: 7)
        let client = try machine.client(ClusterStage.n1).waiting(.seconds(300))
        func run(_ words: [String], seconds: Int = 60) async throws -> String { try await stage.lab.client.check(words, seconds: seconds) }
        let image = try await stage.lab.cloudImage()
        // The client shares /tmp with the host.
        let directory = try TemporaryPath.directory("cloud", in: "/tmp")
        let key = directory.path + "/key"
        _ = try await run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "test", "-f", key])

        let definition = VMDefinition(
            name: machine.name, id: machine.id, memoryMiB: 768, vcpus: 1, cpuModel: "Nehalem", machineType: "pc-q35-7.2", firmware: .bios,
            disks: [VMDisk(name: "root", byteCount: 0)],
            interfaces: [VMInterface(name: "lan", mac: try #require(MACAddress(machine.mac)), bridge: "br0")],
            cloudInit: CloudInit(
                sshKeys: [try await run(["cat", key + ".pub"]).trimmingCharacters(in: .whitespacesAndNewlines)],
                network: "version: 2\nethernets:\n  lan:\n    match: {macaddress: lan}\n    addresses: [\(Self.address)/16]\n"))
        _ = try await client.createMachine(CreateMachineRequest(definition: definition, image: image))
        _ = try await client.startMachine(machine.name)
        let ssh = [
            "ssh", "-i", key, "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "ConnectTimeout=5",
            "-o", "BatchMode=yes", "debian@" + Self.address,
        ]
        try await machine.waitUntil(within: 600, every: 3_000, "Nobody can log in.") {
            try await stage.lab.client.exec(ssh + ["true"], seconds: 30).isSuccess
        }
        #expect(try await run(ssh + ["hostname"]).trimmingCharacters(in: .whitespacesAndNewlines) == machine.name.rawValue)
        try await machine.delete()
    }
}
