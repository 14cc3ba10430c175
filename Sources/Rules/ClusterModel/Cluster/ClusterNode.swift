/// A member of the cluster as the configuration keeps it.
public struct ClusterNode: Hashable, Sendable, Codable {
    public var id: NodeID
    public var name: NodeName
    public var addresses: NodeAddresses
    public var presence: NodePresence
    public var service: NodeAvailability
    public var joinedAt: WallTime
    /// What proves the node to the others.
    public var certificate: CertificateFacts
    /// It was drained because its host goes off, and takes machines again as soon as it is up. nil for not.
    public var isRestarting: Bool?
    /// True if the current drain saves the VMs that stay on the node; otherwise nil.
    public var savesVMs: Bool?
    /// It was paused before its host went off, and stays so.
    @OmittedIfFalse public var staysPaused = false
    /// The entry of the log that noted its last loss: who fenced it says for which loss that was.
    public var lossIndex: UInt64?
    /// When it was lost, the last ones; nil for never, and after an operator has let it take machines again.
    public var losses: [WallTime]?
    /// When the node was quarantined after repeated failures; nil if it is not quarantined.
    public var quarantinedAt: WallTime?
    /// While it is lost: until when its machines wait for it.
    public var awaitedUntil: WallTime?
    /// While it is lost: true if it is awaited after a loss of quorum, not after a power cut of all nodes.
    @OmittedIfFalse public var isLate = false
    /// While it is lost: true if its storage heartbeat shows that it is alive.
    public var isIsolated: Bool?
    /// While it is lost: true if an administrator has requested its fencing.
    @OmittedIfFalse public var isFenceRequested = false
    /// While it is lost: true if it is fenced from all volumes except those on NFS.
    @OmittedIfFalse public var isPartlyFenced = false
    /// What the others switch it off with when it is lost; nil where there is nothing.
    public var fenceDevice: FenceDevice?
    /// Its watchdog resets it when it is without quorum for so long. nil where that is not certain: a node that comes up has yet to say so.
    public var watchdogSeconds: Int?
    /// True if the watchdog expires on time and cannot be fed after the node's lease has ended.
    @OmittedIfFalse public var isWatchdogPrecise = false
    /// The iSCSI sessions that the node reported last; nil for none.
    public var initiatorPorts: [InitiatorPort]?
    /// The CPU that the node reported last. From level 26 on.
    public var processor: NodeProcessor?

    public init(
        id: NodeID, name: NodeName, addresses: NodeAddresses, presence: NodePresence, service: NodeAvailability = .active,
        joinedAt: WallTime, certificate: CertificateFacts
    ) {
        self.id = id
        self.name = name
        self.addresses = addresses
        self.presence = presence
        self.service = service
        self.joinedAt = joinedAt
        self.certificate = certificate
    }

    /// Whether the node is up and neither paused nor quarantined.
    public var takesMachines: Bool { presence == .up && service == .active && quarantinedAt == nil }

    /// The one word `apus node list` shows.
    public var state: NodeState {
        switch (presence, service) {
        case (.up, .active): quarantinedAt == nil ? .up : .quarantined
        case (.up, .draining): .draining
        case (.up, .paused): .paused
        case (.lost, _) where isIsolated == true: .isolated
        default: .down
        }
    }
}

/// Whether a node is there, as the log knows it.
public enum NodePresence: String, Hashable, Sendable, Codable, CaseIterable {
    case up
    /// It said good-bye: its machines were stopped or moved before.
    case stopped
    /// It vanished. It may still write to the shared disks.
    case lost
    /// It vanished, and is proven unable to write to any cluster disk, or an operator vouches for it.
    case fenced

    /// Whether what it ran may be started elsewhere: it can no longer write.
    public var isHarmless: Bool { self == .stopped || self == .fenced }
}

/// Whether the cluster places machines on a node. Kept while the node is down: a paused node that reboots comes back paused, unless
/// ``ClusterNode/isRestarting``.
public enum NodeAvailability: String, Hashable, Sendable, Codable, CaseIterable {
    case active
    /// Its machines are being moved away; paused once none is left.
    case draining
    case paused
}

/// What an operator sees of a node, in one word.
public enum NodeState: String, Hashable, Sendable, Codable, CaseIterable {
    case up, down, paused, draining, quarantined, evicted
    /// It is cut off from the cluster, but reaches the volumes. Its VMs keep running.
    case isolated
}

/// Where a node is reached.
public struct NodeAddresses: Hashable, Sendable, Codable {
    /// One or two IP addresses on the cluster networks, one for each Corosync ring.
    public var rings: [String]
    /// IP address on the migration network.
    public var migration: String
    public init(rings: [String], migration: String) {
        self.rings = rings
        self.migration = migration
    }

    /// Where others reach the node of that name: the API is on the first ring.
    public func address(of name: NodeName) -> NodeAddress {
        NodeAddress(name: name, cluster: rings.first ?? "", migration: migration)
    }
    /// Every one of them, in order, each once.
    public var all: [String] { (rings + [migration]).reduce(into: []) { if !$0.contains($1) { $0.append($1) } } }
}

/// A node that is no member any more. Remembered, so that it is told why it is refused when it comes back.
public struct EvictedNode: Hashable, Sendable, Codable {
    public var id: NodeID
    public var name: NodeName
    public var evictedAt: WallTime
    /// A sentence.
    public var reason: String
    public init(id: NodeID, name: NodeName, evictedAt: WallTime, reason: String) {
        self.id = id
        self.name = name
        self.evictedAt = evictedAt
        self.reason = reason
    }
}
