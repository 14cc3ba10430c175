public import ClusterModel

/// A hot-added DIMM. QEMU assigns its address, which is the same in every process that creates the modules in order.
public struct MemoryModule: Hashable, Sendable {
    private let slot: Int
    /// The size of the module.
    public let sizeMiB: Int

    /// Returns the modules of a VM in the order of their slots.
    public static func all(of definition: VMDefinition) -> [MemoryModule] {
        definition.memoryModulesMiB.enumerated().map { MemoryModule(slot: $0.offset, sizeMiB: $0.element) }
    }

    /// The ID of the device.
    public var id: String { "dimm\(slot)" }
    /// The ID of its memory backend, which also names the memory in a migration stream.
    public var backendID: String { id + "-ram" }
    /// The size of the backend.
    public var byteCount: UInt64 { UInt64(clamping: sizeMiB) << 20 }

    /// The JSON for `-device` and `device_add`.
    public var deviceOptions: String {
        let options: OptionValue = ["driver": "pc-dimm", "id": .text(id), "memdev": .text(backendID), "slot": .number(UInt64(slot))]
        return options.json
    }
}
