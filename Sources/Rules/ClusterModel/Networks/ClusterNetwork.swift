/// The name of a network for machines, unique in the cluster.
public struct NetworkName: OperatorName, CodingKeyRepresentable {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "network name" }
}

/// A network for machines, described once: each node makes of it what it needs.
public struct ClusterNetwork: Hashable, Sendable, Codable {
    public var name: NetworkName
    /// Uplink interface on each host. Absent for a network that is local to each node.
    public var uplink: String?
    /// VLAN ID, 2 to 4094. Absent for untagged traffic.
    public var vlan: Int?
    /// If true, the guests in the network cannot communicate with each other.
    public var isIsolated: Bool?
    public var note: String?

    public init(name: NetworkName, uplink: String?, vlan: Int? = nil, isIsolated: Bool? = nil, note: String? = nil) {
        self.name = name
        self.uplink = uplink
        self.vlan = vlan
        self.isIsolated = isIsolated
        self.note = note
    }

    /// What cannot be meant; nil when all is well.
    public var mistake: String? {
        if let uplink, !Self.isInterface(uplink) { return "The uplink must be a host interface, such as bond0. See `ip link`." }
        if let vlan, !VLANRange.all.contains(vlan) { return "The VLAN ID must be between 2 and 4094. Omit it for untagged traffic." }
        if vlan != nil, uplink == nil { return "A VLAN needs an uplink." }
        if let note, !note.isOneLine || note.count > 200 { return "The note must be one line of at most 200 characters." }
        return nil
    }

    /// Whether a VM in this network must be restricted to one node, because it would lose its neighbors on another node.
    public var requiresSingleOwner: Bool { uplink == nil && name != RestoredCopy.network.name }

    /// Whether Linux could call an interface so, and `ip` would not take it for an option.
    public static func isInterface(_ name: String) -> Bool { name.wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9._-]{0,14}/) != nil }

    /// `VLAN 20 on bond0`
    public var place: String {
        guard let uplink else { return "internal to each node" }
        return vlan.map { "VLAN \($0) on \(uplink)" } ?? "untagged on \(uplink)"
    }
}

/// VLANs in a row: `20`, `30-39`.
public struct VLANRange: Hashable, Sendable, WrittenAsText {
    /// 0 and 4095 are reserved (IEEE 802.1Q, table 9-2), and 1 is what switches give frames without a tag.
    public static let all = 2...4_094
    public let ids: ClosedRange<Int>

    public init?(_ text: String) {
        let ends = text.split(separator: "-", omittingEmptySubsequences: false).map { Int($0) }
        guard ends.count <= 2, let first = ends[0], let last = ends[ends.count - 1], Self.all.contains(first),
            (first...4_094).contains(last)
        else {
            return nil
        }
        ids = first...last
    }

    private init(_ ids: ClosedRange<Int>) { self.ids = ids }

    /// As few as cover these, ascending. They may begin with 1.
    public static func covering(_ ids: Set<Int>) -> [VLANRange] {
        ids.sorted().reduce(into: []) { ranges, id in
            if let last = ranges.last?.ids, last.upperBound == id - 1 {
                ranges[ranges.count - 1] = VLANRange(last.lowerBound...id)
            } else {
                ranges.append(VLANRange(id...id))
            }
        }
    }

    public static var mistake: String { "is not a valid VLAN ID or range. Use IDs from 2 to 4094, such as 20 or 30-39." }
    public var description: String { ids.count == 1 ? "\(ids.lowerBound)" : "\(ids.lowerBound)-\(ids.upperBound)" }
}

/// The nodes from which a node receives no full-size frames in one VLAN.
public struct UnreachedNodes: Hashable, Sendable, Codable {
    /// The tagged VLAN of a trunk. Absent for the network itself.
    public var vlan: Int?
    /// Sorted by name.
    public var nodes: [NodeName]

    /// Describes the silent nodes of a VLAN.
    public init(vlan: Int?, nodes: [NodeName]) { (self.vlan, self.nodes) = (vlan, nodes) }
}

/// What one node has of a network.
public struct NetworkReach: Hashable, Sendable, Codable {
    /// Bridge that VMs connect to. Absent if there is a problem.
    public var bridge: String?
    /// Why VMs cannot use the network on the node, and what to do.
    public var problem: String?
    /// True if the uplink currently has no link.
    @OmittedIfFalse public var isUnlinked = false
    /// Traffic that the node's VMs send and receive in the network.
    public var bytesPerSecond: UInt64?
    /// Why the uplink's bond mode is unsuitable for VMs, and the remedy; nil if it is suitable.
    public var bondProblem: String?
    /// The VLANs that a trunk cannot carry, because an interface of the host takes their frames; nil for none.
    public var hostVLANs: [Int]?
    /// True if VMs have VLAN trunks on the uplink, but the bridge cannot provide them.
    @OmittedIfFalse public var lacksTrunks = false
    /// Nodes whose periodic probes do not arrive in the network, or in a trunk VLAN of its uplink. Absent if all arrive.
    public var unreachedNodes: [UnreachedNodes]?
    public init(bridge: String? = nil, problem: String? = nil) {
        self.bridge = bridge
        self.problem = problem
    }
}
