import Foundation

/// The VM that has had a name last. The record outlasts the VM, whose backups may all have another name.
public struct NameHolder: Hashable, Sendable, Codable {
    /// The name.
    public var name: VMName
    /// The UUID of the VM.
    public var id: UUID

    /// Creates a record.
    public init(name: VMName, id: UUID) { (self.name, self.id) = (name, id) }
}
