import ClusterModel
import Foundation
import Lab
import LabTesting
import Testing

@Suite(.serialized, .machinesWithoutBoot, .enabled(if: geteuid() == 0, "The lab needs root."))
struct ImportTests {
    @Test("a machine of VMware is imported from its folder, with its disk in parts, and boots", .timeLimit(.minutes(3)))
    func boots() async throws {
        let stage = try MachinesTrait.get().stage
        let node = ClusterStage.n1
        let machine = GuestMachine(stage, number: 8)
        let folder = try stage.node(node).stateFolder + "/old"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let configuration = """
            .encoding = "UTF-8"
            config.version = "8"
            displayName = "\(machine.name)"
            guestOS = "debian11-64"
            memSize = "256"
            scsi0.present = "TRUE"
            scsi0:0.present = "TRUE"
            scsi0:0.fileName = "web.vmdk"
            ethernet0.present = "TRUE"
            ethernet0.networkName = "VM Network"
            ethernet0.generatedAddress = "\(machine.mac)"
            """
        try Data(configuration.utf8).write(to: URL(filePath: folder + "/web.vmx"))
        let apus = URL(filePath: stage.lab.tools.apusd).deletingLastPathComponent().appending(path: "apus").path
        let commands = [
            [
                "qemu-img", "convert", "-O", "vmdk", "-o", "subformat=twoGbMaxExtentSparse", GuestMachine.image,
                "/var/lib/apus/old/web.vmdk",
            ],
            [apus, "vm", "import", "/var/lib/apus/old", "--yes", "--bridge", "br0"], [apus, "vm", "start", machine.name.rawValue],
        ]
        for command in commands {
            let result = try await stage.node(node).exec(command, seconds: 60)
            try #require(result.isSuccess, "\(result)")
        }
        let address = "10.77.0.8"
        let answers = try await eventually(within: 90, every: 500) {
            try await stage.lab.client.exec(["busybox", "ping", "-c", "1", "-W", "1", address], seconds: 5).isSuccess
        }
        if !answers { throw Unexpected("Its guest does not answer. \(await machine.story())") }
        try await machine.delete()
        try FileManager.default.removeItem(atPath: folder)
    }
}
