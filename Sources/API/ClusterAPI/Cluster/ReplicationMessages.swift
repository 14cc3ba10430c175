import ClusterModel
import Foundation

/// The request of ``Endpoints/addReplicas``.
public struct AddReplicasRequest: Hashable, Described {
    /// A tag also creates a rule for VMs that get the tag later.
    public var selection: VMSelection
    /// Omit it to keep the current site.
    public var site: SiteName?
    /// Omitted settings keep their values.
    public var options: ReplicationOptions?

    public init(selection: VMSelection, site: SiteName?, options: ReplicationOptions? = nil) {
        (self.selection, self.site, self.options) = (selection, site, options)
    }
}

/// The request of ``Endpoints/removeReplicas``.
public struct RemoveReplicasRequest: Hashable, Described {
    /// A tag also removes its rule.
    public var selection: VMSelection
    /// Must be true if the selection contains a replica.
    public var deletesReplicas: Bool?
    /// Allows the VMs to run at both sites. Must be true if the selection contains a superseded VM.
    public var force: Bool?
    /// Deletes the replicas permanently. Otherwise, they can be undeleted until their space is needed.
    public var purgesReplicas: Bool?

    public init(selection: VMSelection, deletesReplicas: Bool? = nil, force: Bool? = nil) {
        (self.selection, self.deletesReplicas, self.force) = (selection, deletesReplicas, force)
    }
}

/// A ``ReplicationRule`` with the name of its site.
public struct ReplicationRuleStatus: Hashable, Described {
    public var tag: MachineTag
    public var site: String
    public var settings: ReplicationSettings
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?

    public init(_ rule: ReplicationRule, in state: ClusterState) {
        (tag, site, settings) = (rule.tag, state.siteName(rule.site), rule.settings)
        revision = Revision(of: rule)
    }
}

/// The reply of ``Endpoints/syncReplica``.
public struct ReplicaSyncResult: Hashable, Described {
    /// ID of the new recovery point.
    public var point: UUID
    public var capturedAt: Date
    public var changedBytes: UInt64
    /// Bytes sent after compression.
    public var sentBytes: UInt64

    public init(point: UUID, capturedAt: Date, changedBytes: UInt64, sentBytes: UInt64) {
        (self.point, self.capturedAt, self.changedBytes, self.sentBytes) = (point, capturedAt, changedBytes, sentBytes)
    }
}

extension VMSelection {
    /// Returns the selected VMs, sorted by name. The result can be empty.
    ///
    /// - Parameters:
    ///   - state: The configuration.
    ///   - isEligible: Filters a selection by tag or of all VMs. Named VMs are always returned, so that the caller can reject them.
    public func resolve(in state: ClusterState, where isEligible: (ClusterMachine) -> Bool) throws(APIError) -> [ClusterMachine] {
        guard isValid else { throw APIError(.invalid, "Select VMs in exactly one way: by name, by tag, or all.") }
        guard let names, !names.isEmpty else {
            return state.machines.values.filter { vm in isEligible(vm) && tag.map { vm.machine.definition.hasTag(among: [$0]) } ?? true }
                .sorted { $0.name < $1.name }
        }
        if let unknown = names.first(where: { state.machines[$0] == nil }) {
            throw APIError(.notFound, "There is no VM \(unknown). See: apus vm list")
        }
        return Set(names).sorted().compactMap { state.machines[$0] }
    }
}
