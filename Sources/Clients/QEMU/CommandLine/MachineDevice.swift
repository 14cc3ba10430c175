public import ClusterModel

/// A disk, a network adapter or a CD-ROM drive with all that stands behind it: the same whether QEMU is started with it or gets it while it runs.
public struct MachineDevice: Hashable, Sendable {
    /// As QEMU knows it: `disk0`, `net1`, `cdrom0`.
    public let id: String
    let blockNodes: [OptionValue]
    let network: OptionValue?
    let device: OptionValue
    let place: PCILayout.Place?
    var controller: DiskConnection.Controller?

    /// For `blockdev-add`, in this order; JSON.
    public var blockNodeOptions: [String] { blockNodes.map(\.json) }
    /// For `netdev_add`; JSON. Nil for what is no network adapter.
    public var networkOptions: String? { network?.json }
    /// For `device_add`; JSON. Without a place in the boot order: firmware looks at that only when QEMU starts, and QEMU takes none twice.
    public var deviceOptions: String { placed(device.without("bootindex")) }
    /// For `-device`.
    var startOptions: String { placed(device) }

    private func placed(_ device: OptionValue) -> String { (place?.attaching(device) ?? device).json }
}

extension MachineDevice {
    /// A disk of a machine, by its position in the definition.
    ///
    /// - Parameters:
    ///   - origin: The socket from which a thin disk reads the blocks that a live restore has not copied yet.
    ///   - hasIOThread: Whether the QEMU process has an ``IOThread``.
    public init(
        disk index: Int, of definition: VMDefinition, _ attachment: DiskAttachment, layout: HardwareLayout, origin: String? = nil,
        hasIOThread: Bool = false
    ) {
        let port = definition.diskPorts[index]
        id = Self.diskID(port)
        let isThin = definition.disks[index].isThin == true
        blockNodes = isThin ? attachment.thinBlockNodes(node: id, origin: origin) : attachment.blockNodes(node: id)
        network = nil
        // A full or fenced disk pauses the guest with its request kept, which `cont` repeats; the guest never sees an error.
        var device: OptionValue = [
            "driver": "virtio-blk-pci", "id": .text(id), "drive": .text(id), "serial": .text(definition.disks[index].name),
            "bootindex": .number(Self.bootIndex(of: .disk(index), in: definition)), "werror": "stop", "rerror": "stop",
        ]
        if let connection = DiskConnection(disk: index, of: definition, hasIOThread: hasIOThread) {
            self.device = connection.attaching(device)
            place = nil
            controller = connection.controller
            return
        }
        if hasIOThread { device = IOThread.attaching(device) }
        // QEMU's default is one queue per vCPU. With 16 disks and 240 vCPUs that would use up KVM's 4,096 interrupt routes.
        self.device =
            layout >= .paravirtual ? device.adding("num-queues", .number(UInt64(clamping: min(definition.possibleVCPUs, 16)))) : device
        place = PCILayout(definition).disk(port)
    }

    /// A network adapter, by its position in the definition.
    ///
    /// - Parameter tap: The tap device that it is the other end of.
    public init(interface index: Int, of definition: VMDefinition, tap: String, _ settings: AdapterSettings) {
        var end: OptionValue = [
            "type": "tap", "ifname": .text(tap), "script": "no", "downscript": "no", "vnet_hdr": true,
            "vhost": .flag(settings.usesVhostNet && definition.interfaces[index].effectiveModel == .virtio),
        ]
        let queues = UInt64(clamping: definition.interfaces[index].queues ?? 1)
        if queues > 1 { end = end.adding("queues", .number(queues)) }
        self.init(interface: index, of: definition, on: end, settings, queues: queues)
    }

    /// - Parameter end: What it is connected to, for `-netdev`; without an ID.
    init(interface index: Int, of definition: VMDefinition, on end: OptionValue, _ settings: AdapterSettings, queues: UInt64 = 1) {
        let port = definition.interfacePorts[index]
        id = Self.interfaceID(port)
        blockNodes = []
        network = end.inserting("id", .text("tap\(port)"), at: 1)
        // No VLAN filter in the device: QEMU clears its table when a migration loads the features after it (virtio_load calls
        // set_features last), and the guest would get no tagged frame until it makes its VLAN interfaces again. The bridge filters.
        var device: OptionValue = [
            "driver": "virtio-net-pci", "id": .text(id), "netdev": .text("tap\(port)"),
            "mac": .text(definition.interfaces[index].mac.description), "romfile": "", "ctrl_vlan": false,
        ]
        let model = definition.interfaces[index].effectiveModel
        if definition.boots(from: definition.interfaces[index]) {
            // A migration transfers the ROM and needs the same size on both nodes, whichever version of ipxe-qemu they have.
            device = device.without("romfile").adding("romfile", .text("efi-\(model.rawValue).rom")).adding("romsize", 1_048_576)
            device = device.adding("bootindex", .number(Self.bootIndex(of: .adapter(index), in: definition)))
        }
        guard model == .virtio else {
            self.device = device.without("ctrl_vlan").without("driver").inserting("driver", .text(model.rawValue), at: 0)
            place = PCILayout(definition).interface(port).emulated
            return
        }
        // vhost-net lacks queue reset before Linux 6.3, and a guest that uses it could not migrate to such a host.
        if settings.layout >= .paravirtual { device = device.adding("rx_queue_size", 1_024).adding("queue_reset", false) }
        // One interrupt per queue, one for the control queue and one for configuration changes.
        if queues > 1 { device = device.adding("mq", true).adding("vectors", .number(2 * queues + 2)) }
        self.device = settings.disabledFeatures.reduce(device) { $0.adding($1, false) }
        place = PCILayout(definition).interface(port)
    }

    /// A CD-ROM drive, by its position in the definition.
    ///
    /// - Parameter medium: How what is in it is reached; nil while it is empty.
    public init(cdrom index: Int, of definition: VMDefinition, _ medium: DiskAttachment?) {
        id = Self.cdromID(index)
        blockNodes = medium?.blockNodes(node: id, isReadOnly: true) ?? []
        network = nil
        let (bus, unit) = PCILayout(definition).cdrom(definition.ports(on: .ide).count + index)
        var device: OptionValue = [
            "driver": "ide-cd", "id": .text(id), "bus": .text(bus), "unit": .number(unit),
            "bootindex": .number(Self.bootIndex(of: .cdrom(index), in: definition)),
        ]
        if medium != nil { device = device.adding("drive", .text(id)) }
        self.device = device
        place = nil
    }

    /// Whether a device is one that may come and go while a machine runs.
    public static func isPluggable(_ id: String) -> Bool { id.wholeMatch(of: /(?:disk|net)[0-9]+/) != nil }
    /// What a network adapter is connected to, as QEMU knows that; nil for other devices.
    public static func networkID(of id: String) -> String? { id.hasPrefix("net") ? "tap" + id.dropFirst(3) : nil }

    /// Where disks and network adapters can be plugged in and out of a machine that was built so; nil for nowhere.
    public static func pluggablePlaces(
        of definition: VMDefinition, _ layout: HardwareLayout
    ) -> (disks: Range<Int>, interfaces: Range<Int>)? {
        switch PCILayout(definition) {
        case .i440FX, .q35Bridge: (0..<16, 0..<8)
        case .q35: layout >= .pluggable ? (0..<PCILayout.pluggableDisks, 0..<PCILayout.pluggableInterfaces) : nil
        }
    }

    public static func diskID(_ port: Int) -> String { "disk\(port)" }
    public static func interfaceID(_ port: Int) -> String { "net\(port)" }
    public static func cdromID(_ index: Int) -> String { "cdrom\(index)" }

    /// From 1.
    private static func bootIndex(of place: VMDefinition.BootPlace, in definition: VMDefinition) -> UInt64 {
        UInt64(1 + (definition.bootOrder.firstIndex(of: place) ?? definition.disks.count))
    }
}
