import Foundation

extension VMDefinition {
    public func hasTag(among wanted: [MachineTag]) -> Bool { tags?.contains(where: wanted.contains) == true }

    public func needs(_ package: HostPackage) -> Bool {
        switch package {
        case .ovmf: firmware == .uefi
        case .swtpm: isTrusted
        }
    }
}
