import Foundation

extension VMDefinition {
    /// Whether the machine type supports the VM generation ID device. The device was added in QEMU 2.9.
    public var supportsGenerationID: Bool {
        let version = machineType.split(separator: "-").last?.split(separator: ".").compactMap { Int($0) } ?? []
        return !version.lexicographicallyPrecedes([2, 9])
    }
}

extension ClusterMachine {
    /// The generation ID that the guest sees after its next start; nil if it starts without the device, or cannot start at this site.
    public var generationIDAtStart: UUID? {
        let hasDevice =
            savedState.map { $0.layout >= HardwareLayout.generationID.rawValue } ?? (planned ?? machine.definition).supportsGenerationID
        return hasDevice && !isStandby ? generationID : nil
    }
}
