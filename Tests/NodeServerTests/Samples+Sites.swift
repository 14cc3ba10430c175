import ClusterAPI
import ClusterModel

extension Samples {
    private static let pairedSite = SiteStatus(
        siteUpdate.applied(to: PeerSite(id: id, name: SiteName(unchecked: "dr"), grant: SiteGrant(quotaBytes: 0))), usedBytes: 1 << 30,
        lastContact: moment, problem: "Cannot connect to site dr.")
    private static let siteUpdate = SiteUpdate(
        quotaBytes: 500 << 30, networks: ["office": "lan"], volumes: ["csv1": "replicas"],
        addresses: ["192.0.2.10"].compactMap(SiteAddress.init), ifUnreachable: .wait)

    static let pairing: [any Described] = [
        pairedSite, [pairedSite], siteUpdate, SiteRemoval(peerProblem: "Cannot connect to site dr."),
        SiteTokenRequest(
            quotaBytes: 500 << 30, networks: siteUpdate.networks, volumes: siteUpdate.volumes, name: pairedSite.name,
            replaces: pairedSite.name, validMinutes: 10),
        SiteTokenReply(token: Secret("apussite1example"), expires: moment),
        AddSiteRequest(name: pairedSite.name, token: Secret("apussite1example"), settings: siteUpdate),
    ]
}
