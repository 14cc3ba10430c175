extension VMDefinition {
    public func hasTag(among wanted: [MachineTag]) -> Bool { tags?.contains(where: wanted.contains) == true }

    /// Whether the machine type supports the VM generation ID device. Types before 2.9 have too few fw_cfg slots, and QEMU can abort.
    public var supportsGenerationID: Bool {
        let version = machineType.split(separator: "-").last?.split(separator: ".").compactMap { Int($0) } ?? []
        return !version.lexicographicallyPrecedes([2, 9])
    }

    public func needs(_ package: HostPackage) -> Bool {
        switch package {
        case .ovmf: firmware == .uefi
        case .swtpm: hasTPM
        }
    }
}
