import ClusterModel
import Foundation
import Logging
import QMP
import Testing

@testable import QEMU
@testable import VMProcess

@Suite("Disk buses and adapter models in QEMU", .serialized, .timeLimit(.minutes(3)))
struct DiskBusTests {
    @Test("Only a virtio adapter uses vhost-net and virtio options", arguments: AdapterModel.allCases)
    func adapters(model: AdapterModel) {
        var definition = Sample.definition(interfaces: 1)
        definition.pciLayout = .bridge
        definition.interfaces[0].effectiveModel = model
        let settings = AdapterSettings(
            layout: .paravirtual, acceleration: .kvm, vhostNet: .available(supportsQueueReset: true), disabledFeatures: ["host_uso"])
        let device = MachineDevice(interface: 0, of: definition, tap: "tap0", settings)
        let options = device.deviceOptions + (device.networkOptions ?? "")
        #expect(options.hasPrefix(#"{"driver":""# + model.rawValue))
        for option in [#""vhost":true"#, "disable-legacy", "ctrl_vlan", "host_uso", "rx_queue_size"] {
            #expect(options.contains(option) == (model == .virtio), "\(option)")
        }
    }

    @Test("An I/O error pauses the guest on every bus", arguments: [DiskBus.virtio, .virtioSCSI, .pvscsi, .sata, .ide])
    func errorPolicy(bus: DiskBus) {
        var definition = Sample.definition(machineType: "pc-i440fx-7.2")
        definition.disks[0].effectiveBus = bus
        let device = MachineDevice(disk: 0, of: definition, .nbd(socket: "/run/data.sock", export: "root"), layout: .paravirtual)
        #expect(device.deviceOptions.contains(#""werror":"stop","rerror":"stop""#))
    }

    @Test("Only VirtIO disks get the I/O thread, and none during a live restore", arguments: [DiskBus.virtio, .virtioSCSI, .pvscsi, .sata])
    func ioThread(bus: DiskBus) throws {
        var definition = Sample.definition(machineType: "pc-q35-7.2")
        (definition.disks[0].effectiveBus, definition.disks[0].isThin) = (bus, true)
        var settings = Sample.settings(for: definition)
        func users() throws -> Int {
            let arguments = try QEMUCommandLine(definition, layout: .paravirtual, on: settings).arguments
            #expect(
                arguments.contains { $0.contains(#""qom-type":"iothread""#) } == (settings.supportsIOThread && settings.origins.isEmpty))
            return arguments.count { $0.contains(#""iothread":"#) }
        }
        #expect(try users() == 0)
        settings.supportsIOThread = true
        #expect(try users() == (bus == .virtio || bus == .virtioSCSI ? 1 : 0))
        settings.origins[definition.disks[0].name] = "/run/origin.sock"
        #expect(try users() == 0)
    }

    @Test("QEMU builds and limits 16 disks on mixed buses, with a CD-ROM drive and a seed", arguments: ["bridge", "root-ports", "i440fx"])
    func mixedBuses(layout: String) async throws {
        let bed = try await TestBed()
        let socket = bed.folder + "/disk.sock"
        let arguments = [
            "--blockdev", "driver=null-co,node-name=disk,read-zeroes=on", "--export", "type=nbd,id=e,node-name=disk,writable=on",
        ]
        let server = try await bed.startStorageDaemon(at: socket, arguments)
        defer { server.end() }

        var definition = Sample.definition(machineType: layout == "i440fx" ? "pc-i440fx-7.2" : "pc-q35-7.2", disks: 16)
        definition.pciLayout = layout == "bridge" ? .bridge : nil
        definition.cdroms = [CDROMDrive(image: nil)]
        let buses: [DiskBus] = [.virtio, .sata, .pvscsi, .sata, .virtioSCSI]
        for index in 0..<16 {
            definition.disks[index].effectiveBus = layout == "i440fx" && index >= 14 ? .ide : buses[index % 5]
            definition.disks[index].iopsLimit = 123
        }
        let (machine, folder) = (Sample.machine(definition), bed.machineFolder("web1"))
        var settings = Sample.settings(for: definition, folder: folder.path) { _ in .nbd(socket: socket, export: "disk") }
        settings.seed = [UInt8](repeating: 0, count: 2_048)
        try await bed.withProcess(QEMUCommandLine(machine, layout: .paravirtual, on: settings)) { process in
            let local = try await LocalMachine.attach(to: process, machine: machine, state: .starting, logger: Logger(label: "test"))
            try await local.applyDiskLimits(of: definition)
            let devices = try await local.monitor.execute(.qomList(LocalMachine.devices))
            for (driver, expected) in ["ich9-ahci": 3, "pvscsi": 3, "ide-cd": 2, "ide-hd": layout == "i440fx" ? 8 : 6] {
                let count = devices.count { $0.type == "child<\(driver)>" }
                #expect(count == expected, "\(driver)")
            }
            let blocks = try TestMonitor(process.folder.eventSocket).human("info block")
            #expect(blocks.ranges(of: "iops=123 ").count == 16)
            try await local.end()
        }
    }
}
