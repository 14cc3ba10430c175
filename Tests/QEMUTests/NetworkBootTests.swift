import ClusterModel
import Foundation
import TestSupport
import Testing

@testable import QEMU

@Suite("Network boot", .serialized, .timeLimit(.minutes(5)))
struct NetworkBootTests {
    @Test("The firmware downloads its boot file", arguments: AdapterModel.allCases, [Firmware.bios, .uefi])
    func download(model: AdapterModel, firmware: Firmware) async throws {
        let bed = try await TestBed()
        let content = Data("The content of the boot file".utf8)
        try content.write(to: URL(filePath: bed.folder + "/boot"))
        try #require(chmod(bed.folder + "/boot", 0o644) == 0)
        let folder = bed.machineFolder("vm")
        let capture = folder.file("frames.pcap")
        var line = try commandLine(model, in: folder)
        let server = #""restrict":true,"bootfile":"boot","tftp":"\#(bed.folder)""#
        line.arguments = line.arguments.map { $0.replacing(#""restrict":true"#, with: server) }
        line.arguments += ["-object", "filter-dump,id=capture,netdev=tap0,file=\(capture)"]
        // This image of OVMF needs no volume for its variables.
        if firmware == .uefi { line.arguments += ["-bios", "/usr/share/ovmf/OVMF.fd"] }
        let process = try await MachineProcess.start(line, folder: folder, user: bed.user)
        defer { kill(process.processID, SIGKILL) }
        _ = try TestMonitor(folder.controlSocket).execute("cont")
        try await requireEventually(within: 200, every: 200, "The guest did not download the boot file.") {
            try Data(contentsOf: URL(filePath: capture)).range(of: content) != nil
        }
    }

    @Test("A VM migrates to a node whose ROM file has another size")
    func migration() async throws {
        let bed = try await TestBed()
        let (source, destination) = (bed.machineFolder("source"), bed.machineFolder("destination"))
        let sender = try await MachineProcess.start(commandLine(.virtio, in: source), folder: source, user: bed.user)
        defer { kill(sender.processID, SIGKILL) }
        var line = try commandLine(.virtio, in: destination)
        try #require(line.arguments.joined().contains("efi-virtio.rom"))
        line.arguments = line.arguments.map { $0.replacing("efi-virtio.rom", with: "pxe-virtio.rom") } + ["-incoming", "defer"]
        let receiver = try await MachineProcess.start(line, folder: destination, user: bed.user)
        defer { kill(receiver.processID, SIGKILL) }
        let monitor = try TestMonitor(destination.controlSocket)
        let uri = "unix:" + destination.file("memory.sock")
        _ = try monitor.execute("migrate-incoming", ["uri": uri])
        _ = try TestMonitor(source.controlSocket).execute("migrate", ["uri": uri])
        try await requireEventually(within: 120, every: 50) { try !monitor.human("info status").contains("inmigrate") }
        let status = try monitor.human("info migrate")
        #expect(status.contains("completed"))
    }

    private func commandLine(_ model: AdapterModel, in folder: MachineFolder) throws -> QEMUCommandLine {
        var definition = Sample.definition(firmware: .bios, disks: 0, interfaces: 1)
        (definition.memoryMiB, definition.vcpus, definition.pciLayout) = (256, 1, .bridge)
        definition.interfaces[0].effectiveModel = model
        definition.boot = [definition.interfaces[0].bootName]
        var settings = Sample.settings(for: definition, folder: folder.path)
        settings.isolatedNetwork = IsolatedNetwork(guest: nil)
        return try QEMUCommandLine(definition, layout: .paravirtual, on: settings)
    }
}
