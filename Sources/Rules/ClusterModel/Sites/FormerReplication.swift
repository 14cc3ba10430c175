import Foundation

/// Records that the replication of a VM was interrupted, so the other site can have an outdated copy (decision 0057).
///
/// If the VM is replicated again, the record stays until the other site is known not to have taken the VM over.
public struct FormerReplication: Hashable, Sendable, Codable {
    /// The ID of the other cluster.
    public var site: UUID
    /// The VM's last generation as a primary; nil if an administrator has allowed it to run at both sites.
    public var generation: UInt64?

    public init(site: UUID, generation: UInt64?) { (self.site, self.generation) = (site, generation) }
}
