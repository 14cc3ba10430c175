import ClusterModel

/// Where each device sits on the machine's PCI bus: fixed by the kind of device and its place in the definition, so both ends of a
/// migration agree, and a disk or adapter added at the end of its list moves no other.
///
/// The root bus of Q35 does not support hot-plugging, so disks and adapters need root ports or a bridge (decision 0069).
/// i440FX has a single bus, which supports it.
/// Slot 0 is the host bridge; slot 1 of i440FX and slot 31 of Q35 are the chipset's.
enum PCILayout {
    /// One PCI Express root port for each device.
    case q35
    /// One PCI bridge for disks and adapters. Most other devices are on the root bus.
    case q35Bridge
    case i440FX

    init(_ definition: VMDefinition) {
        self = definition.hasPCIBridge ? .q35Bridge : definition.machineType.hasPrefix("pc-i440fx-") ? .i440FX : .q35
    }

    /// The bridge of ``q35Bridge``. It uses ACPI hot-plug.
    static let bridge: OptionValue = [
        "driver": "pci-bridge", "id": .text(bridgeID), "bus": "pcie.0", "addr": "0x2", "chassis_nr": 1, "shpc": false,
    ]
    private static let bridgeID = "pci.1"

    /// A device's `bus` and `addr`, and the root port that must exist for it.
    struct Place: Hashable, Sendable {
        var bus: String
        var address: String
        var rootPort: OptionValue?
        /// Whether to disable the legacy virtio interface. QEMU disables it by default only behind a root port.
        var disablesLegacyVirtio = false

        /// The same address for a device that is not a virtio device.
        var emulated: Place { Place(bus: bus, address: address, rootPort: rootPort) }

        /// The options of a device at this address.
        func attaching(_ device: OptionValue) -> OptionValue {
            let device = disablesLegacyVirtio ? device.adding("disable-legacy", "on") : device
            return device.adding("bus", .text(bus)).adding("addr", .text(address))
        }
    }

    func interface(_ index: Int) -> Place {
        switch self {
        case .q35: Self.behindPort("port-net\(index)", slot: 0x02, function: index, chassis: 1 + index)
        case .q35Bridge: Self.virtio(on: Self.bridgeID, slot: index)
        case .i440FX: Place(bus: "pci.0", address: Self.hexadecimal(0x04 + index))
        }
    }

    func disk(_ index: Int) -> Place {
        switch self {
        case .q35: Self.behindPort("port-disk\(index)", slot: 0x03 + index / 8, function: index % 8, chassis: 16 + index)
        case .q35Bridge: Self.virtio(on: Self.bridgeID, slot: 0x08 + index)
        case .i440FX: Place(bus: "pci.0", address: Self.hexadecimal(0x0c + index))
        }
    }

    /// Places for disks and network adapters that are there from ``HardwareLayout/pluggable`` on, used or not. Further ones only with their device.
    static let (pluggableDisks, pluggableInterfaces) = (8, 4)

    /// The ports of these places. Only ``q35`` has any.
    var pluggablePorts: [OptionValue] {
        ((0..<Self.pluggableInterfaces).map(interface) + (0..<Self.pluggableDisks).map(disk)).compactMap(\.rootPort)
    }

    /// The controller that both boards have for drives of this kind: SATA with one drive a bus on Q35, IDE with two on i440FX.
    func cdrom(_ index: Int) -> (bus: String, unit: UInt64) {
        switch self {
        case .q35, .q35Bridge: ("ide.\(index)", 0)
        case .i440FX: ("ide.\(index / 2)", UInt64(index % 2))
        }
    }

    /// One of the three controllers for SATA disks. i440FX has no free slot, so it takes that of its first disk.
    func ahci(_ index: Int, firstDisk port: Int) -> Place {
        switch self {
        case .q35, .q35Bridge: Place(bus: "pcie.0", address: Self.hexadecimal(0x10 + index))
        case .i440FX: disk(port)
        }
    }

    var randomNumbers: Place {
        switch self {
        case .q35: Self.behindPort("port-rng", slot: 0x05, function: 0, chassis: 32)
        case .q35Bridge: Self.virtio(on: "pcie.0", slot: 0x03)
        case .i440FX: Place(bus: "pci.0", address: "0x3")
        }
    }

    /// The guest's channels to the host.
    var channels: Place {
        switch self {
        case .q35: Self.behindPort("port-channels", slot: 0x05, function: 1, chassis: 33)
        // The firmware assigns no memory windows to an empty bridge, and hot-plugging needs them.
        case .q35Bridge: Self.virtio(on: Self.bridgeID, slot: 0x1e)
        case .i440FX: Place(bus: "pci.0", address: "0x1c")
        }
    }

    /// What the guest is told at its first start.
    var seed: Place {
        switch self {
        case .q35: Self.behindPort("port-seed", slot: 0x05, function: 2, chassis: 34)
        case .q35Bridge: Self.virtio(on: Self.bridgeID, slot: 0x1f)  // After the disks, so that the first disk is vda.
        case .i440FX: Place(bus: "pci.0", address: "0x1e")
        }
    }

    /// A controller for USB devices.
    var usb: Place {
        switch self {
        case .q35: Self.behindPort("port-usb", slot: 0x05, function: 3, chassis: 35)
        case .q35Bridge: Place(bus: "pcie.0", address: "0x5")
        case .i440FX: Place(bus: "pci.0", address: "0x1f")
        }
    }

    /// A PCI device of the host. Both layouts of Q35 give it a root port, and i440FX has no free slot for it.
    static func hostDevice(_ index: Int) -> Place { behindPort("port-host\(index)", slot: 0x08, function: index, chassis: 40 + index) }

    /// i440FX has no free slot, so the balloon takes a free function of the chipset's slot.
    var balloon: Place {
        switch self {
        case .q35: Self.behindPort("port-balloon", slot: 0x05, function: 4, chassis: 36)
        case .q35Bridge: Self.virtio(on: "pcie.0", slot: 0x04)
        case .i440FX: Place(bus: "pci.0", address: "0x1.0x4")
        }
    }

    /// A conventional PCI device. Those belong on the root bus of Q35 (docs/pcie.txt, 2.1).
    var watchdog: Place {
        switch self {
        case .q35, .q35Bridge: Place(bus: "pcie.0", address: "0x6")
        case .i440FX: Place(bus: "pci.0", address: "0x1d")
        }
    }

    var display: Place {
        switch self {
        case .q35, .q35Bridge: Place(bus: "pcie.0", address: "0x1")
        case .i440FX: Place(bus: "pci.0", address: "0x2")
        }
    }

    private static func virtio(on bus: String, slot: Int) -> Place {
        Place(bus: bus, address: hexadecimal(slot), disablesLegacyVirtio: true)
    }

    /// Eight ports share a slot. `multifunction` is set on all, so that function 0 says so whichever others follow.
    private static func behindPort(_ name: String, slot: Int, function: Int, chassis: Int) -> Place {
        let port: OptionValue = [
            "driver": "pcie-root-port", "id": .text(name), "bus": "pcie.0", "addr": .text(hexadecimal(slot) + "." + hexadecimal(function)),
            "multifunction": true, "chassis": .number(UInt64(chassis)),
        ]
        return Place(bus: name, address: "0x0", rootPort: port)
    }

    private static func hexadecimal(_ number: Int) -> String { "0x" + String(number, radix: 16) }
}
