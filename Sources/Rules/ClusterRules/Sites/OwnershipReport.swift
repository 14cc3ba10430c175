import ClusterModel
public import Foundation

/// What identifies a VM in an inquiry to another site.
public struct VMIdentity: Hashable, Sendable, Codable {
    public var id: UUID
    public var name: VMName
    public var macAddresses: [MACAddress]

    /// Creates the identity of a VM whose MAC addresses are not known yet.
    public init(id: UUID, name: VMName) { (self.id, self.name, macAddresses) = (id, name, []) }

    public init(_ definition: VMDefinition) {
        (id, name, macAddresses) = (definition.id, definition.name, definition.interfaces.map(\.mac))
    }
}

/// What a site has of a VM, whatever its replication state. Replicas, superseded VMs and test copies do not count.
public struct PeerVM: Hashable, Sendable, Codable {
    /// The VM with the same UUID.
    public struct Copy: Hashable, Sendable, Codable {
        /// Whether the site runs it or is about to start it.
        public var isRunning: Bool
        /// 0 if it has no replication history with the inquiring site; nil if it is independent.
        public var generation: UInt64?
    }

    /// Another VM with the same name or MAC address, as after a restore from a backup.
    public struct Duplicate: Hashable, Sendable, Codable {
        public var isRunning: Bool
        public var sharesMACAddress: Bool
    }

    public var copy: Copy?
    public var duplicate: Duplicate?

    /// Whether the site runs the VM or its duplicate.
    public var isRunning: Bool { copy?.isRunning == true || duplicate?.isRunning == true }
}

/// What a site reports to one peer. The peer learns about VMs that were never replicated with it only by naming them in its inquiry.
public struct OwnershipReport: Hashable, Sendable, Codable {
    /// The roles of the VMs that the site replicates with the peer.
    public private(set) var claims: [UUID: SiteClaim] = [:]
    /// The current and former primaries that the site runs or is about to start.
    public private(set) var running: Set<UUID> = []
    /// One entry for each VM of the inquiry; nil in the announcement of a failover.
    public var vms: [UUID: PeerVM]?
    /// Whether a failover could start each replica of the peer. It omits unknown results, and is nil in an announcement.
    public var startable: [UUID: Bool]?
    /// The VMs that the site replicates or has replicated with the peer, except independent ones.
    public private(set) var identities: Set<VMIdentity> = []

    /// Creates the report for a peer.
    public init(of state: ClusterState, for site: UUID, answering inquiry: Set<VMIdentity>? = nil) {
        for entry in state.machines.values where entry.counterpartSite == site {
            let id = entry.machine.definition.id
            if entry.siteGeneration != nil { identities.insert(VMIdentity(entry.machine.definition)) }
            claims[id] = entry.replication.map { SiteClaim(vm: id, $0) }
            if entry.mayHaveDiverged { claims[id]?.isResumed = true }
            claims[id]?.awaitsFirstCopy = entry.awaitsFirstCopy
            if entry.desired == .running { running.insert(id) }
        }
        vms = inquiry.map { Self.answer($0, from: site, in: state) }
    }

    /// The VMs that a cluster asks a peer about: all that it replicates or has replicated with that peer.
    public static func inquiry(of state: ClusterState, for site: UUID) -> Set<VMIdentity> {
        Set(state.machines.values.filter { $0.counterpartSite == site }.map { VMIdentity($0.machine.definition) })
    }

    /// What the site has of a VM. A claim takes precedence, because an announcement has nothing else.
    public subscript(vm: UUID) -> PeerVM {
        var found = vms?[vm] ?? PeerVM()
        guard let claim = claims[vm] else { return found }
        found.copy = claim.role == .primary ? PeerVM.Copy(isRunning: running.contains(vm), generation: claim.generation) : nil
        return found
    }

    /// Whether the site has a primary that updates the replica of a VM, or is handing the VM over.
    func replicates(_ vm: UUID) -> Bool { claims[vm].map { $0.role == .primary || $0.handover != nil } ?? false }

    private static func answer(_ inquiry: Set<VMIdentity>, from site: UUID, in state: ClusterState) -> [UUID: PeerVM] {
        let owned = state.machines.filter { ($1.replication?.role ?? .primary) == .primary }
        var (byID, byAddress): ([UUID: ClusterMachine], [MACAddress: VMName]) = ([:], [:])
        for entry in owned.values {
            // A new replica has no role until its space is allocated.
            if !entry.machine.isIncomplete { byID[entry.machine.definition.id] = entry }
            for interface in entry.machine.definition.interfaces { byAddress[interface.mac] = entry.name }
        }
        return inquiry.reduce(into: [:]) { answers, vm in
            let copy = byID[vm.id].map {
                PeerVM.Copy(isRunning: $0.desired == .running, generation: $0.counterpartSite == site ? $0.siteGeneration : 0)
            }
            let sharing = vm.macAddresses.compactMap { byAddress[$0] }
            let others = (sharing + [vm.name]).compactMap { owned[$0] }.filter { $0.machine.definition.id != vm.id }
            let duplicate = (others.first { $0.desired == .running } ?? others.first).map {
                PeerVM.Duplicate(isRunning: $0.desired == .running, sharesMACAddress: sharing.contains($0.name))
            }
            answers[vm.id] = PeerVM(copy: copy, duplicate: duplicate)
        }
    }

    // MARK: Coding

    private enum CodingKeys: CodingKey { case claims, running, vms, startable, identities }

    /// The protocol has the claims as a list.
    public init(from decoder: any Decoder) throws {
        let container = try decoder.container(keyedBy: CodingKeys.self)
        for claim in try container.decode([SiteClaim].self, forKey: .claims) { claims[claim.vm] = claim }
        running = try container.decode(Set<UUID>.self, forKey: .running)
        vms = try container.decodeIfPresent([UUID: PeerVM].self, forKey: .vms)
        startable = try container.decodeIfPresent([UUID: Bool].self, forKey: .startable)
        identities = try container.decode(Set<VMIdentity>.self, forKey: .identities)
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(Array(claims.values), forKey: .claims)
        try container.encode(running, forKey: .running)
        try container.encodeIfPresent(vms, forKey: .vms)
        try container.encodeIfPresent(startable, forKey: .startable)
        try container.encode(identities, forKey: .identities)
    }
}

extension ClusterMachine {
    /// The site that the VM is or was replicated with; nil for a test copy.
    public var counterpartSite: UUID? { replication?.role == .test ? nil : replication?.site ?? formerReplication?.site }

    /// Whether a copy at the other site can stem from earlier replication.
    var mayHaveDiverged: Bool { formerReplication != nil || awaitsFirstCopy }

    /// The current or last generation; nil if the VM is independent or was never replicated.
    public var siteGeneration: UInt64? { replication?.generation ?? formerReplication?.generation }
}
