extension ClusterState {
    /// Why a VM cannot start; nil if the cluster has all rule sets that its adapters name.
    public func missingRuleSetProblem(of definition: VMDefinition) -> String? {
        definition.missingRuleSets(in: ruleSets ?? [:]).first.map {
            "\(definition.name) needs the firewall rule set \($0), which this cluster does not have. "
                + "Create the rule set, or remove it from the network adapters of the VM."
        }
    }
}
