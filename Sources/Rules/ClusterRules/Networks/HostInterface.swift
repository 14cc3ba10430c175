/// A network interface of a host, as far as it matters for the networks of machines.
public struct HostInterface: Hashable, Sendable, Codable {
    public enum Kind: Hashable, Sendable, Codable {
        /// A card, a bond, or anything else that can lead out of the host.
        case adapter
        case bridge(filtersVLANs: Bool)
        /// Takes the frames with one tag from its parent, before any bridge sees them.
        case vlan(parent: String, id: Int)
        /// A machine's.
        case tap
    }

    /// Who else sets it up, and would undo what a node does to it, or give it addresses.
    public enum Manager: String, Hashable, Sendable, Codable {
        /// Only where it is to have addresses.
        case ifupdown
        case networkd = "systemd-networkd"
        case networkManager = "NetworkManager"
    }

    /// One that is not there merely because of an address.
    public struct Route: Hashable, Sendable, Codable {
        public var isSix: Bool
        /// `default`, `192.0.2.0/24`.
        public var destination: String
        /// What `ip route` takes behind the device: `via 192.0.2.1 metric 100`.
        public var options: [String]
        public init(isSix: Bool, destination: String, options: [String]) {
            self.isSix = isSix
            self.destination = destination
            self.options = options
        }
    }

    public var name: String
    public var kind: Kind
    /// The bridge or bond that it belongs to.
    public var master: String?
    public var isUp = true
    public var mac = ""
    /// Bytes.
    public var mtu = 1_500
    /// With the lengths of their prefixes; not those that only hold on the link.
    public var addresses: [String] = []
    /// Some of them come from DHCP or a router, and have to be renewed.
    public var hasDynamicAddress = false
    public var routes: [Route] = []
    /// As a port of a bridge that filters: those that pass, and the one that has no tag on the wire.
    public var vlans: Set<Int> = []
    public var nativeVLAN: Int?
    public var manager: Manager?
    /// The mode of a bond, such as `802.3ad`; nil for other interfaces.
    public var bondMode: String?
    /// Whether the host takes part in IPv6 on this interface; nil if the kernel has no IPv6.
    public var hasIPv6: Bool?

    public init(_ name: String, _ kind: Kind = .adapter, master: String? = nil) {
        self.name = name
        self.kind = kind
        self.master = master
    }
}
