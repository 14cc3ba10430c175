/// One site of a ``TwoSiteLab``. The raw value is the name of its cluster.
public enum LabSite: String, Hashable, Sendable, Codable, CaseIterable {
    case hq, dr

    /// The other site.
    public var peer: LabSite { self == .hq ? .dr : .hq }

    /// Returns the prefix of this site, given the prefix of either site.
    public func prefix(in lab: String) -> String { Self.basePrefix(of: lab) + suffix }

    static func basePrefix(of prefix: String) -> String { prefix.hasSuffix(dr.suffix) ? String(prefix.dropLast(dr.suffix.count)) : prefix }

    var suffix: String { self == .hq ? "" : "-dr" }
    /// Distinguishes the addresses and serial numbers of the sites.
    var index: Int { self == .hq ? 0 : 1 }

    /// The cluster network, which is routed to the other site.
    public var subnet: String { "10.71.\(index).0/24" }
    /// The router's address on the cluster network.
    public var gateway: String { "10.71.\(index).254" }
    /// The router's address on the link.
    var linkAddress: String { "10.75.0.\(index + 1)" }
    func routerMAC(on network: LabNetwork) -> String { network.hardwareAddress(ofNode: 254, at: self) }

    var clientAddress: String { self == .hq ? LabNetwork.clientAddress : "10.77.255.253" }
    var clientAddress6: String { self == .hq ? LabNetwork.clientAddress6 : "fd77::fffd" }
}
