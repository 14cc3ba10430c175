import ClusterModel

/// The value of `--to`: `NODE`, `SITE/NODE` or `SITE/`.
struct MigrationTarget {
    var site: SiteName?
    var node: NodeName?

    static func parse(_ text: String) throws -> MigrationTarget {
        guard let slash = text.firstIndex(of: "/") else { return MigrationTarget(node: try NodeName.parse(text)) }
        let node = String(text[slash...].dropFirst())
        return try MigrationTarget(site: SiteName.parse(String(text[..<slash])), node: node.isEmpty ? nil : NodeName.parse(node))
    }
}
