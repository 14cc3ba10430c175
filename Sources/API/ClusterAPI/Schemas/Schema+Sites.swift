import ClusterModel

extension SiteAddress: Described { public static var schema: Schema { .text() } }
extension UnreachableSitePolicy: Described {}
extension SiteGrant: Described {}
extension SiteUpdate: Described {}
extension SiteStatus: Described {}
extension SiteTokenRequest: Described {}
extension SiteTokenReply: Described {}
extension AddSiteRequest: Described {}
extension SiteRemoval: Described {}
