import ClusterModel

extension SiteGrant {
    /// The grant for the opposite direction, which lets VMs replicate back. A setting that the administrator has specified replaces it.
    ///
    /// The result allows moves only if `update` does. The peer must not grant itself moves, which start guests and delete recovery points.
    public func reversed(unlessSetIn update: SiteUpdate) -> SiteGrant {
        func reverse(_ mapping: [String: String]) -> [String: String] {
            // The names come from the peer, and appear in terminals.
            let printable = mapping.filter { ($0 + $1).utf8.allSatisfy { (0x20...0x7e).contains($0) } }
            return Dictionary(printable.map { ($1, $0) }, uniquingKeysWith: min)
        }
        return update.applied(
            to: SiteGrant(
                quotaBytes: quotaBytes, networks: update.networks == nil ? reverse(networks) : [:],
                volumes: update.volumes == nil ? reverse(volumes) : [:], allowsMoves: false))
    }
}
