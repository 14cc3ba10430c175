/// Identifies a disk or a network adapter of a VM.
public struct VMDevice: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The type of a device. A disk and an adapter can have the same name.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable { case disk, adapter }

    /// The type of the device.
    public var kind: Kind
    /// The name in the definition of the VM.
    public var name: String

    /// Identifies a device.
    public init(_ kind: Kind, _ name: String) { (self.kind, self.name) = (kind, name) }

    /// For example `disk data`.
    public var description: String { "\(kind.rawValue) \(name)" }
}

extension VMDefinition {
    /// The disks, followed by the network adapters.
    public var devices: [VMDevice] { disks.map { VMDevice(.disk, $0.name) } + interfaces.map { VMDevice(.adapter, $0.name) } }

    /// The definition without some devices. The other devices keep their ports.
    public func removing(_ removed: [VMDevice]) -> VMDefinition {
        var copy = self
        copy.disks.removeAll { removed.contains(VMDevice(.disk, $0.name)) }
        copy.interfaces.removeAll { removed.contains(VMDevice(.adapter, $0.name)) }
        copy.pruneBootOrder()
        return copy.keepingPlaces(of: self)
    }
}

extension VirtualMachine {
    /// The VM with other ``pendingRemovals``. Devices that the definition does not list are ignored.
    public func withPendingRemovals(_ devices: [VMDevice]) -> VirtualMachine {
        let pending = definition.devices.filter(devices.contains)
        var copy = self
        copy.pendingRemovals = pending.isEmpty ? nil : pending
        return copy
    }
}
