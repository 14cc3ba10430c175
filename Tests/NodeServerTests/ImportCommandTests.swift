import ClusterAPI
import Foundation
import Testing

@Suite("apus vm import", .serialized, .timeLimit(.minutes(1)))
struct ImportCommandTests {
    private static let domain = """
        <domain type='kvm'><name>Web_1</name><memory unit='GiB'>1</memory><devices>
        <disk type='file' device='disk'><source file='/old/web.qcow2'/><target dev='vda' bus='virtio'/></disk>
        <interface type='network'><source network='lan'/><model type='virtio'/></interface></devices></domain>
        """

    @Test("Shows what it makes of a machine, and creates it only after a yes")
    func plan() async throws {
        try await RunningServer.with { server in
            let file = server.folder + "/web.xml"
            try Data(Self.domain.utf8).write(to: URL(fileURLWithPath: file))
            let missing = await CommandRun.apus(["vm", "import", file, "--yes"], socket: server.socketPath)
            #expect(missing.status == 1)
            #expect(missing.errors.contains("--disk vda=PATH"), "\(missing.errors)")

            try Data("QFI".utf8).write(to: URL(fileURLWithPath: server.folder + "/web.qcow2"))
            let dry = await CommandRun.apus(["vm", "import", file, "--dry-run", "--bridge", "lan=br7"], socket: server.socketPath)
            #expect(dry.status == 0, "\(dry.errors)")
            for text in ["name: Web_1\n", "memory: 1 GiB\n", "bridge: br7\n", "--image vda=\(server.folder)/web.qcow2"] {
                #expect(dry.output.contains(text), "\(dry.output)")
            }
            let options = ["--dry-run", "--disk-bus", "SATA", "--adapter-model", "e1000e", "--thin"]
            let emulated = await CommandRun.apus(["vm", "import", file] + options, socket: server.socketPath)
            for text in ["# Disk vda uses sata, as requested.", "bus: sata", "model: e1000e", "thin: true"] {
                #expect(emulated.output.contains(text), "\(emulated.errors)")
            }
            // What it prints is a definition that can be used.
            let definition = server.folder + "/web.yaml"
            try Data(dry.output.utf8).write(to: URL(fileURLWithPath: definition))
            let refused = await CommandRun.apus(["vm", "import", file], socket: server.socketPath, input: "n\n")
            #expect(refused.status == 1)
            #expect(refused.errors.contains("Nothing was created."), "\(refused.errors)")
            let create = "POST /v1/machines"
            #expect(await server.node.asked == [])

            let accepted = await CommandRun.apus(["vm", "import", file], socket: server.socketPath, input: "yes\n")
            #expect(accepted.status == 0, "\(accepted.errors)")
            #expect(accepted.output.contains("was created. Start it with: apus vm start"))
            let edited = await CommandRun.apus(
                ["vm", "create", definition, "--image", "vda=\(server.folder)/web.qcow2"], socket: server.socketPath)
            #expect(edited.status == 0, "\(edited.errors)")
            #expect(await server.node.asked == [create, "POST /v1/vm-settings/check", create])

            let filtered = Self.domain.replacing("</interface>", with: "<filterref filter='web'/></interface>")
            try Data(filtered.utf8).write(to: URL(fileURLWithPath: file))
            let lossy = await CommandRun.apus(["vm", "import", file, "--yes"], socket: server.socketPath)
            #expect(lossy.status == 1 && lossy.errors.contains("repeat it with --accept-loss firewall"), "\(lossy.errors)")
            let named = await CommandRun.apus(["vm", "import", file, "--yes", "--accept-loss", "firewall"], socket: server.socketPath)
            #expect(named.status == 0, "\(named.errors)")
        }
    }
}
