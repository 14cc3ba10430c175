import ClusterModel

/// The controller and the address of a disk that is not a virtio-blk device (decision 0083).
struct DiskConnection {
    /// A storage controller on the PCI bus.
    struct Controller: Hashable, Sendable {
        var id: String
        var device: OptionValue
        var place: PCILayout.Place
    }

    private static let portsPerAHCIController = 6

    /// nil for the IDE controller of the chipset.
    let controller: Controller?
    private let driver: String
    private let bus: String
    private let address: (name: String, value: UInt64)

    /// - Returns: nil for a virtio-blk disk, which is a PCI device itself.
    init?(disk index: Int, of definition: VMDefinition, hasIOThread: Bool) {
        let (port, layout) = (definition.diskPorts[index], PCILayout(definition))
        switch definition.disks[index].effectiveBus {
        case .virtio: return nil
        case .virtioSCSI:
            let queues = OptionValue.number(UInt64(clamping: min(definition.possibleVCPUs, 16)))
            let controller: OptionValue = ["driver": "virtio-scsi-pci", "num_queues": queues]
            self.init(scsi: hasIOThread ? IOThread.attaching(controller) : controller, port: port, at: layout.disk(port))
        case .pvscsi: self.init(scsi: ["driver": "pvscsi"], port: port, at: layout.disk(port).emulated)
        case .sata:
            let (number, link) = port.quotientAndRemainder(dividingBy: Self.portsPerAHCIController)
            let id = "sata\(number)"
            let first = definition.ports(on: .sata).first { $0 >= port - link } ?? port
            let place = layout.ahci(number, firstDisk: first)
            let controller = Controller(id: id, device: ["driver": "ich9-ahci", "id": .text(id)], place: place)
            self.init(ata: controller, bus: "\(id).\(link)", unit: 0)
        case .ide:
            let slot = layout.cdrom(definition.ports(on: .ide).count { $0 < port })
            self.init(ata: nil, bus: slot.bus, unit: slot.unit)
        }
    }

    /// Each SCSI disk has its own controller in the PCI slot of the disk.
    private init(scsi device: OptionValue, port: Int, at place: PCILayout.Place) {
        let id = MachineDevice.controllerID(of: MachineDevice.diskID(port))
        controller = Controller(id: id, device: device.inserting("id", .text(id), at: 1), place: place)
        (driver, bus, address) = ("scsi-hd", id + ".0", ("scsi-id", 0))
    }

    private init(ata controller: Controller?, bus: String, unit: UInt64) {
        (self.controller, self.bus) = (controller, bus)
        (driver, address) = ("ide-hd", ("unit", unit))
    }

    /// Replaces the driver in the options of a disk, and adds its address.
    func attaching(_ disk: OptionValue) -> OptionValue {
        disk.without("driver").inserting("driver", .text(driver), at: 0).adding("bus", .text(bus))
            .adding(address.name, .number(address.value))
    }
}

extension MachineDevice {
    private static let controllerSuffix = "-scsi"

    /// The ID that the controller of a SCSI disk has.
    public static func controllerID(of disk: String) -> String { disk + controllerSuffix }

    /// The ID of the disk that a SCSI controller belongs to. Any other ID is returned unchanged.
    public static func owner(of id: String) -> String { id.hasSuffix(controllerSuffix) ? String(id.dropLast(controllerSuffix.count)) : id }

    /// The controller that must exist before the device, with the JSON for `device_add`; nil if the device needs none.
    public var controllerOptions: (id: String, json: String)? { controller.map { ($0.id, $0.place.attaching($0.device).json) } }
}
