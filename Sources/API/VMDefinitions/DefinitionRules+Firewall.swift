import ClusterModel

/// The limits of the firewall settings of a VM.
extension DefinitionRules {
    /// The maximum length of all rules of a VM. The definition must fit into a log entry and into a definition file.
    public static let maximumFirewallByteCount = 128 << 10

    static func firewallProblems(in definition: VMDefinition) -> [DefinitionProblem] {
        var problems: [DefinitionProblem] = []
        var (count, byteCount) = (0, 0)
        for (index, adapter) in definition.interfaces.enumerated() {
            func add(_ key: String, _ message: String) { problems.append(.init(field: "networks[\(index)].\(key)", message: message)) }
            if let names = adapter.ruleSets {
                if names.isEmpty { add("ruleSets", "is empty. Omit the field.") }
                if names.count > FirewallRuleSet.countLimit { add("ruleSets", "names more than \(FirewallRuleSet.countLimit) rule sets.") }
                if Set(names).count != names.count { add("ruleSets", "contains a duplicate. List each rule set only once.") }
            }
            guard let rules = adapter.rules else { continue }
            // An empty list would enable the firewall, but a definition file cannot express it.
            if rules.isEmpty { add("rules", "is empty. Omit the field, and set inbound to drop if you want to block all connections.") }
            count += rules.count
            byteCount += rules.reduce(0) { $0 + $1.description.utf8.count }
            if count > FirewallRule.countLimit || byteCount > maximumFirewallByteCount {
                add(
                    "rules",
                    "exceeds the limit of \(FirewallRule.countLimit) rules or \(maximumFirewallByteCount >> 10) KiB for all adapters "
                        + "of a VM. Move rules into a rule set.")
            }
        }
        return problems
    }
}
