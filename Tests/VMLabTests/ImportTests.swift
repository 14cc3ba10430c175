import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

@Suite(.serialized, .machinesWithoutBoot, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct ImportTests {
    enum Source: CaseIterable {
        case vmware, hyperVGeneration1, hyperVGeneration2

        /// The expected bus and adapter model.
        var devices: (bus: DiskBus, model: AdapterModel) {
            switch self {
            case .vmware: (.pvscsi, .vmxnet3)
            case .hyperVGeneration1: (.ide, .e1000e)
            case .hyperVGeneration2: (.sata, .e1000e)
            }
        }
    }

    @Test("a guest without virtio drivers boots, migrates and fails over", .timeLimit(.minutes(8)), arguments: Source.allCases)
    func withoutVirtio(source: Source) async throws {
        let number = 2 + (try #require(Source.allCases.firstIndex(of: source)))
        let (machine, shell) = try await importGuest(from: source, number: number, drivers: .withoutVirtio)
        let (stage, n1, n2) = (machine.stage, ClusterStage.n1, ClusterStage.n2)
        try await shell.run("apus vm start \(machine.name)")
        try await requireWorking(machine, boots: 1)
        try await machine.bring(to: n1)
        #expect(try await machine.run("ls /lib/modules | grep -c virtio", on: n1) == "0")

        try await machine.bring(to: n2)
        try await requireWorking(machine, boots: 1)

        try await stage.node(n2).powerOff()
        let hasFailedOver = try await eventually(within: 60) { try !machine.processes(on: n1).isEmpty }
        try await stage.node(n2).powerOn()
        if !hasFailedOver { throw MissedDeadline("The VM did not fail over. \(await machine.story())") }
        try await stage.settle()
        #expect(try await machine.settle().node == n1)
        try await requireWorking(machine, boots: 2)
        try await machine.delete()
    }

    @Test("an imported guest switches to virtio and back, and keeps its data and address", .timeLimit(.minutes(8)))
    func switchToVirtio() async throws {
        let (machine, shell) = try await importGuest(from: .vmware, number: 8, drivers: .all)
        let name = machine.name
        try await shell.run("apus vm set \(name) guest=windows")
        try await shell.refuse("apus vm virtio \(name)", with: "--prepare")
        try await shell.run("apus vm start \(name)")
        try await requireWorking(machine, boots: 1)
        try await shell.run("apus vm virtio \(name) --prepare; apus vm virtio \(name) --prepare")
        let output = try await shell.run("apus vm virtio \(name)")
        let undo = String(try #require(output.firstMatch(of: /To undo: (.*)/)).1)

        try await shell.run("apus vm stop \(name) --force; apus vm start \(name)")
        try await requireWorking(machine, boots: 2)
        #expect(try await devices(in: machine) == "vda vdb virtio_net")

        try await shell.run("apus vm stop \(name) --force; \(undo) disk.vio=none; apus vm start \(name)")
        try await requireWorking(machine, boots: 3)
        #expect(try await devices(in: machine) == "sda vmxnet3")
        try await machine.delete()
    }

    /// The guest's disks and its network driver.
    private func devices(in machine: GuestMachine) async throws -> String {
        let command = "echo $(ls /sys/block) $(basename $(readlink /sys/class/net/eth0/device/driver))"
        return try await machine.run(command, on: machine.settle().node)
    }

    /// Requires that the guest continues an intact journal and responds on the network.
    private func requireWorking(_ machine: GuestMachine, boots: Int) async throws {
        try await machine.awaitJournal(beyond: machine.journal().last, within: 240)
        let journal = try await machine.journal()
        try #require(journal.good && journal.boots == boots, "\(journal)")
        let address = try #require(LabGuest.addresses(mac: machine.mac)).v4
        let responds = try await eventually(within: 60, every: 500) {
            try await machine.stage.lab.client.exec(["busybox", "ping", "-c", "1", "-W", "1", address], seconds: 5).isSuccess
        }
        if !responds { throw MissedDeadline("The guest does not respond. \(await machine.story())") }
    }

    /// Writes the lab guest in the source's format on n1, and imports it with the CLI.
    private func importGuest(from source: Source, number: Int, drivers: LabGuest.Drivers) async throws -> (GuestMachine, ShellLab) {
        let stage = try MachinesTrait.get().stage
        var machine = GuestMachine(stage, number: number)
        try await machine.makeWhole()
        let directory = try stage.node(ClusterStage.n1).stateFolder + "/export"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        let journal = "apus.journal=100::\(LabGuest.journalOffset):\(GuestMachine.journalByteCount)"
        try await stage.lab.guest(drivers: drivers).makeImage(at: directory + ".img", options: [journal])
        let file = directory + (source == .vmware ? "/web.vmx" : "/web.json")
        try Data(configuration(of: machine, for: source).utf8).write(to: URL(filePath: file))

        let shell = stage.shell
        let conversion =
            source == .vmware ? "vmdk -o subformat=twoGbMaxExtentSparse export.img export/web.vmdk" : "vhdx export.img export/web.vhdx"
        try await shell.run("qemu-img convert -O \(conversion)")
        let output = try await shell.run("trap 'rm -r export export.img' EXIT; apus vm import $PWD/export --yes --bridge br0")
        let (bus, model) = source.devices
        #expect(output.contains("uses \(bus.rawValue),") && output.contains("uses \(model.rawValue),"), "\(output)")
        let definition = try await shell.client.machine(machine.name).machine.definition
        let disk = try #require(definition.disks.first)
        #expect(disk.bus == bus && definition.interfaces.first?.model == model)
        (machine.id, machine.journalDisk) = (definition.id, disk.name)
        return (machine, shell)
    }

    private func configuration(of machine: GuestMachine, for source: Source) -> String {
        guard source == .vmware else {
            return """
                {"VMName": "\(machine.name)", "Generation": \(source == .hyperVGeneration1 ? 1 : 2), "MemoryStartup": 268435456,
                 "HardDrives": [{"Path": "web.vhdx"}], "NetworkAdapters": [{"SwitchName": "LAN", "MacAddress": "\(machine.mac)"}]}
                """
        }
        return """
            .encoding = "UTF-8"
            config.version = "8"
            displayName = "\(machine.name)"
            guestOS = "debian11-64"
            memSize = "256"
            scsi0.present = "TRUE"
            scsi0.virtualDev = "pvscsi"
            scsi0:0.present = "TRUE"
            scsi0:0.fileName = "web.vmdk"
            ethernet0.present = "TRUE"
            ethernet0.virtualDev = "vmxnet3"
            ethernet0.networkName = "VM Network"
            ethernet0.generatedAddress = "\(machine.mac)"
            """
    }
}
