import ClusterModel

extension PeerSite {
    /// Returns the peer with the key and address of a contact. A contact with an outdated key changes nothing.
    public func learning(_ contact: SiteContact) -> PeerSite {
        guard contact.lineage.contains(fingerprint), let newest = contact.lineage.first else { return self }
        var site = self
        site.fingerprint = newest
        site.nodes[contact.node.rawValue] = contact.address
        let members = Set(contact.members.prefix(Self.maxAddresses).map(\.rawValue))
        site.nodes = site.nodes.filter { members.contains($0.key) }
        return site
    }

    /// The addresses to try for a connection, most promising first.
    ///
    /// - Parameters:
    ///   - node: The node to reach; nil for any.
    ///   - recent: The address of the last successful connection to that target.
    public func candidates(for node: NodeName?, recent: SiteAddress?) -> [SiteAddress] {
        let learned = nodes.sorted { $0.key < $1.key }.filter { node == nil || $0.key == node?.rawValue }.map(\.value)
        // Behind NAT, a node's source address may not lead back to it, so the specified addresses are always candidates.
        let all = node == nil ? addresses + learned : learned + addresses
        var seen = Set<SiteAddress>()
        return (all.filter { $0 == recent } + all).filter { seen.insert($0).inserted }
    }
}
