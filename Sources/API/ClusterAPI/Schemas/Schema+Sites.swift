import ClusterModel

extension SiteAddress: Described { public static var schema: Schema { .text() } }
extension UnreachableSitePolicy: Described {}
extension SiteGrant: Described {}
extension SiteUpdate: Described {}
