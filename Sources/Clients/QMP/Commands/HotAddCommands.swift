import ClusterModel

/// A position for a vCPU in the topology of a VM (qapi/machine.json, `HotpluggableCPU`).
public struct QMPCPUSlot: Sendable, Decodable {
    private var type: String
    private var props: [String: Int64]
    private var path: String?

    private enum CodingKeys: String, CodingKey {
        case type, props
        case path = "qom-path"
    }

    /// The number of the core within its socket.
    public var core: Int { Int(props["core-id"] ?? 0) }
    /// Whether the slot has a vCPU.
    public var isOccupied: Bool { path != nil }

    /// The arguments of `device_add` that fill the slot.
    public var deviceOptions: [String: JSONValue] {
        var options = props.mapValues { JSONValue.integer($0) }
        options["driver"] = .text(type)
        options["id"] = .text("cpu\(core)")
        return options
    }
}

/// The guest's last response to a hot-plug event of a slot (qapi/acpi.json, `ACPIOSTInfo`).
public struct QMPSlotStatus: Sendable, Decodable {
    private var device: String?
    private var source: Int
    private var status: Int

    /// The ID of the device, if the guest has reported success for its insertion (ACPI 6.5 section 6.3.5).
    public var acceptedDevice: String? { source != 0 && status == 0 ? device : nil }
}

extension QMPCommands {
    /// Lists the vCPU slots.
    public struct QueryCPUSlots: QMPCommand {
        public typealias Reply = [QMPCPUSlot]
        public static let name = "query-hotpluggable-cpus"
    }

    /// Lists the guest's responses for the memory and vCPU slots.
    public struct QuerySlotStatus: QMPCommand {
        public typealias Reply = [QMPSlotStatus]
        public static let name = "query-acpi-ospm-status"
    }
}

extension QMPCommand where Self == QMPCommands.QueryCPUSlots {
    /// Lists occupied and free vCPU slots, in no defined order.
    public static var queryCPUSlots: Self { Self() }
}

extension QMPCommand where Self == QMPCommands.QuerySlotStatus {
    /// Reads the responses from QEMU, without waiting for the guest. They migrate with the VM.
    public static var querySlotStatus: Self { Self() }
}

extension QMPCommand where Self == QMPCommands.ObjectAdd {
    /// Creates private anonymous memory for a DIMM.
    public static func memoryBackend(id: String, byteCount: UInt64) -> Self {
        Self(type: "memory-backend-ram", id: id, properties: ["size": .unsigned(byteCount)])
    }
}
