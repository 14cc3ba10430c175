import ClusterModel
import Foundation
import SeededRandom
import Synchronization
import Testing

@testable import NodeHost

@Suite("The binding and assignment of host devices")
struct DeviceAssignmentTests {
    private let nic = DeviceMappingName(unchecked: "nic")
    private let key = DeviceMappingName(unchecked: "key")

    /// PCI addresses belong to the mapping `nic`, and USB addresses to `key`.
    private func mapping(_ addresses: [String]) -> DeviceConfiguration {
        var configuration = DeviceConfiguration(on: DeviceTree.node)
        configuration.devices = addresses.map {
            let isPCI = DeviceKind(address: $0) == .pci
            return MappedDevice(
                mapping: isPCI ? nic : key, kind: isPCI ? .pci : .usb, entry: DeviceEntry(node: DeviceTree.node, address: $0))
        }
        return configuration
    }

    private func vm(pci: Int = 0, usb: Int = 0, id: UUID = UUID()) -> VMDefinition {
        var definition = VMDefinition(
            name: VMName(unchecked: "web"), id: id, memoryMiB: 64, vcpus: 1, cpuModel: "qemu64", machineType: "pc-q35-7.2", firmware: .bios,
            disks: [], interfaces: [])
        (definition.pciDevices, definition.usbDevices) = (Array(repeating: nic, count: pci), Array(repeating: key, count: usb))
        return definition
    }

    @Test("A mapped device is bound once, and returns to its driver when its entry is removed and its VM has stopped")
    func binding() async throws {
        let (tree, address, holder) = (try DeviceTree(), "0000:01:00.0", vm(pci: 1))
        try tree.addPCI(address, group: 1)
        var devices = tree.service()
        for _ in 0..<2 { await devices.follow(mapping([address])) }
        #expect(tree.writes.withLock { $0 } == ["driver_override=vfio-pci", "unbind=\(address)", "drivers_probe=\(address)"])
        #expect(devices.assignments.freeCounts == [nic: 1])
        let held = try devices.claim(for: holder, preferring: [])

        // The entry is removed while the service restarts.
        tree.writes.withLock { $0 = [] }
        devices = tree.service()
        devices.adopt(held, of: holder.id)
        await devices.follow(mapping([]))
        #expect(tree.writes.withLock { $0 } == [])
        #expect(devices.assignments.status(of: holder.id) == [AssignedDevice(mapping: nic, address: address)])
        devices.release(holder.id)
        for _ in 0..<2 { await devices.follow(mapping([])) }
        #expect(tree.writes.withLock { $0 } == ["driver_override=\n", "unbind=\(address)", "drivers_probe=\(address)"])
        #expect(try tree.scan().map(\.device.driver) == ["native"])
    }

    @Test("The node never changes the driver of a device that the host uses, that shares its group, or that the administrator has bound")
    func untouched() async throws {
        let tree = try DeviceTree()
        let port = try tree.addPCI("0000:01:00.0", group: 1) + "/net/ptest0"
        try tree.add("net", at: port)
        try tree.link(port + "/master", to: "sys/devices/virtual/net/br0")
        for address in ["0000:02:00.0", "0000:02:00.1"] { try tree.addPCI(address, group: 2) }
        try tree.addPCI("0000:03:00.0", group: 3, driver: "vfio-pci")
        let devices = tree.service()
        await devices.follow(mapping(["0000:01:00.0", "0000:02:00.0", "0000:03:00.0"]))
        #expect(
            devices.assignments.faults?.keys.sorted() == ["0000:01:00.0", "0000:02:00.0"] && devices.assignments.freeCounts == [nic: 1])
        let message = devices.obstacle(to: vm(pci: 2))?.message(for: VMName(unchecked: "web"), on: DeviceTree.node) ?? ""
        #expect(
            message.hasPrefix("n1 has no free device of mapping nic for web.") && message.contains("ptest0 is part of br0"), "\(message)")
        await devices.follow(mapping([]))
        #expect(tree.writes.withLock { $0 } == [])
    }

    @Test("A failed binding is a fault until a later attempt succeeds")
    func failedBinding() async throws {
        let tree = try DeviceTree()
        try tree.addPCI("0000:01:00.0", group: 1)
        let flag = try tree.addPCI("0000:01:00.1", group: 1) + "/rejects"
        try tree.write([flag: ""])
        let devices = tree.service()
        await devices.follow(mapping(["0000:01:00"]))
        #expect(
            devices.assignments.faults?["0000:01:00"]?.problem == "cannot bind 0000:01:00 to vfio-pci (the driver rejected 0000:01:00.1)")
        #expect(throws: MissingDevice.self) { try devices.claim(for: vm(pci: 1), preferring: []) }
        try tree.remove(flag)
        await devices.follow(mapping(["0000:01:00"]))
        #expect(devices.assignments.faults == nil)
        #expect(try tree.scan().map(\.device.driver) == ["vfio-pci", "vfio-pci"])
    }

    @Test("A file belongs to a VM's user only while that VM holds the device", .enabled(if: geteuid() == 0, "chown needs root."))
    func fileOwners() async throws {
        let tree = try DeviceTree()
        let addresses = ["0000:01:00.0", "0000:02:00.0"]
        for (group, address) in addresses.enumerated() { try tree.addPCI(address, group: group) }
        let files = try tree.scan().compactMap(\.file)
        func owners() throws -> [Int?] {
            try files.map { (try FileManager.default.attributesOfItem(atPath: $0)[.ownerAccountID] as? NSNumber)?.intValue }
        }
        let (devices, holder) = (tree.service(), vm(pci: 1))
        try devices.grant(files, to: 61_000)
        devices.adopt([mapping(addresses).devices[1]], of: holder.id)
        await devices.follow(mapping(addresses))
        #expect(try owners() == [0, 61_000])
        let previous = devices.assignments.devices(of: holder.id)
        devices.release(holder.id)
        #expect(try owners() == [0, 0])
        #expect(try devices.claim(for: holder, preferring: previous).map(\.address) == [addresses[1]])
    }

    @Test("No sequence of claims, releases and mapping changes gives a device to two VMs", arguments: UInt64(0)..<4)
    func exclusivity(seed: UInt64) async throws {
        let tree = try DeviceTree()
        // Each device has two addresses.
        var spellings: [[String]] = []
        for number in 1...4 {
            try tree.addPCI("0000:0\(number):00.0", group: number)
            try tree.addUSB("1-\(number)", number: number + 1, serial: "S\(number)")
            spellings += [["0000:0\(number):00.0", "0000:0\(number):00"], ["1-\(number)", "serial:S\(number)"]]
        }
        var random = SeededGenerator(seed: seed)
        let (devices, ids) = (tree.service(), (0..<5).map { _ in UUID() })
        var (granted, refused) = (0, 0)
        for step in 0..<200 {
            if step % 20 == 0 { await devices.follow(mapping(spellings.compactMap { random.chance(800) ? random.pick($0) : nil })) }
            let definition = vm(pci: random.below(3), usb: random.below(3), id: ids[random.below(ids.count)])
            let before = devices.assignments.devices(of: definition.id)
            do {
                #expect(try devices.claim(for: definition, preferring: []).map(\.mapping) == definition.hostDevices)
                granted += 1
            } catch {
                #expect(devices.assignments.devices(of: definition.id) == before)
                refused += 1
            }
            let held = ids.flatMap(devices.assignments.devices).map { device in spellings.firstIndex { $0.contains(device.address) } }
            try #require(Set(held).count == held.count, "seed \(seed), step \(step)")
        }
        #expect(granted > 20 && refused > 20)
    }

    @Test("A node with 256 virtual functions serves 32 VMs with 8 each")
    func manyFunctions() async throws {
        let tree = try DeviceTree()
        let addresses = (0..<256).map { "0000:41:\(String(0x100 + $0 / 8, radix: 16).dropFirst()).\($0 % 8)" }
        for (group, address) in addresses.enumerated() { try tree.addPCI(address, group: group, driver: "vfio-pci") }
        let devices = tree.service()
        await devices.follow(mapping(addresses))
        #expect(try (0..<32).flatMap { _ in try devices.claim(for: vm(pci: 8), preferring: []) }.map(\.address) == addresses)
        #expect(devices.assignments.freeCounts == [nic: 0] && devices.obstacle(to: vm(pci: 1)) != nil)
    }
}
