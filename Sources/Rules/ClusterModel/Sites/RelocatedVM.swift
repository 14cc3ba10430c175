import Foundation

/// A VM that has moved or failed over between this site and another one. The record outlasts the VM's replication.
public struct RelocatedVM: Hashable, Sendable, Codable {
    /// The name at the time of the record, like ``tags``.
    public var name: VMName
    public var id: UUID
    public var tags: [MachineTag]?
    /// Name of the other site. It remains after the pairing is removed.
    public var site: String
    /// Whether the VM was created at another site.
    public var hasRemoteOrigin: Bool
    /// Whether the other site owned the VM when this site deleted its copy.
    public var hasLeft: Bool

    /// Creates a record.
    public init(_ vm: VMDefinition, site: String, hasRemoteOrigin: Bool, hasLeft: Bool) {
        (name, id, tags) = (vm.name, vm.id, vm.tags)
        (self.site, self.hasRemoteOrigin, self.hasLeft) = (site, hasRemoteOrigin, hasLeft)
    }
}
