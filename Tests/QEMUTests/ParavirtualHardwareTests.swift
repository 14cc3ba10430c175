import ClusterModel
import Foundation
import Testing

@testable import QEMU

@Suite("The paravirtual hardware layout", .serialized, .timeLimit(.minutes(3)))
struct ParavirtualHardwareTests {
    private static let qemu = "/usr/bin/qemu-system-x86_64"

    @Test("QEMU builds the balloon and a multiqueue adapter", arguments: ["pc-q35-7.2", "pc-i440fx-7.2"])
    func devices(machineType: String) async throws {
        let bed = try await TestBed()
        let tree = try await inOwnNamespaces(bed) {
            var definition = Sample.definition(machineType: machineType, disks: 0, interfaces: 1)
            definition.interfaces[0].queues = 4
            let (folder, tap) = (bed.machineFolder("web1"), TapDevice(machine: definition.id, adapter: 0))
            _ = try runHere("/sbin/ip", "link", "add", "br0", "type", "bridge")
            // The VM's previous start left a tap with one queue behind.
            for isMultiqueue in [false, true] {
                try tap.createBlocking(bridge: "br0", mac: definition.interfaces[0].mac, user: bed.user, isMultiqueue: isMultiqueue)
            }
            let line = try QEMUCommandLine(definition, layout: .paravirtual, on: Sample.settings(for: definition, folder: folder.path))
            let process = try MachineProcess.startBlocking(line, folder: folder, user: bed.user, program: Self.qemu, deadline: .seconds(60))
            defer { kill(process.processID, SIGKILL) }
            #expect(process.layout == .paravirtual && process.acceleration == .tcg)
            #expect(try runHere("/sbin/ip", "-details", "link", "show", tap.name).contains("multi_queue"))
            return try TestMonitor(folder.controlSocket).human("info qtree")
        }
        for property in ["free-page-reporting = true", "mq = true", "vectors = 10", "rx_queue_size = 1024", "queue_reset = false"] {
            #expect(tree.contains(property))
        }
    }

    @Test(
        "vhost-net is used under KVM, unless the guest could lose a feature that it has negotiated",
        arguments: [
            (Acceleration.kvm, HardwareLayout.paravirtual, VhostNet.available(supportsQueueReset: false), true),
            (.kvm, .wakeful, .available(supportsQueueReset: true), true), (.kvm, .wakeful, .available(supportsQueueReset: false), false),
            (.kvm, .paravirtual, .unavailable(reason: "off"), false), (.tcg, .paravirtual, .available(supportsQueueReset: true), false),
        ])
    func vhostNet(acceleration: Acceleration, layout: HardwareLayout, vhostNet: VhostNet, isUsed: Bool) throws {
        let definition = Sample.definition(interfaces: 1)
        var settings = Sample.settings(for: definition)
        settings.acceleration = acceleration
        let without = try QEMUCommandLine(definition, layout: layout, on: settings)
        settings.vhostNet = vhostNet
        let line = try QEMUCommandLine(definition, layout: layout, on: settings)
        #expect(line.options("-netdev")[0].contains("\"vhost\":\(isUsed)"))
        #expect(line.options("-device") == without.options("-device"), "the guest's hardware does not depend on the backend")
        #expect(line.options("-cpu")[0].contains("+kvm-pv-tlb-flush") == (acceleration == .kvm && layout == .paravirtual))
    }

    @Test(
        "QEMU builds the largest VMs with their address width",
        arguments: [(960 << 10, 1, 40), ((960 << 10) + 1, 1, 42), ((3 << 20) - (64 << 10), 1, 42), (4 << 20, 240, 43)])
    func largeVM(memoryMiB: Int, vcpus: Int, addressBits: Int) async throws {
        let bed = try await TestBed()
        var definition = Sample.definition(disks: 0, memoryMiB: memoryMiB)
        // This level is based on an AMD model, for which QEMU moves the memory above 1 TiB.
        (definition.vcpus, definition.cpuModel) = (vcpus, "x86-64-v3")
        let folder = bed.machineFolder("large")
        var line = try QEMUCommandLine(definition, layout: .paravirtual, on: Sample.settings(for: definition, folder: folder.path))
        // The guest never runs, so the host need not have the memory.
        line.arguments = line.arguments.map { $0.replacing(#""id":"pc.ram""#, with: #""id":"pc.ram","reserve":false"#) }
        let process = try await MachineProcess.start(line, folder: folder, user: bed.user, deadline: .seconds(120))
        defer { kill(process.processID, SIGKILL) }
        let monitor = try TestMonitor(folder.controlSocket)
        let cpus = try #require(try monitor.execute("query-cpus-fast") as? [[String: Any]])
        let path = try #require(cpus.first?["qom-path"] as? String)
        #expect(cpus.count == vcpus)
        #expect(try monitor.execute("qom-get", ["path": path, "property": "phys-bits"]) as? Int == addressBits)
    }

    @Test("A disk has at most 16 queues, and a thin disk a cache for its whole map")
    func disks() throws {
        var definition = Sample.definition()
        definition.vcpus = 240
        definition.disks[0].isThin = true
        #expect(try Sample.commandLine(definition, layout: .paravirtual).listing.contains(#""num-queues":16"#))
        let earlier = try Sample.commandLine(definition, layout: .wakeful).listing
        #expect(!earlier.contains("num-queues"))
        // Reopening an image without the option would shrink the cache again.
        #expect(earlier.contains(DiskAttachment.imageOptions(of: "disk0")) && earlier.contains(#""l2-cache-size":1073741824"#))
        #expect(DiskAttachment.l2CacheBytes(forDiskOf: 1 << 40) == 128 << 20 && DiskAttachment.l2CacheBytes(forDiskOf: 64 << 40) == 1 << 30)
    }
}
