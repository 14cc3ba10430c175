import ClusterModel

/// The protections that a VM loses when another site takes it over (decision 0136).
extension ClusterState {
    /// The losses of a move in this configuration, which can be newer than the check that produced the terms.
    public func losses(moving vm: ClusterMachine, to site: PeerSite, on terms: SiteMoveTerms) -> [ProtectionLoss] {
        var losses: [ProtectionLoss] = []
        if !terms.isBackedUp, !backupPlanNames(including: vm.machine.definition).isEmpty {
            let message =
                "After the move, this site no longer backs up \(vm.name), and site \(site.name) has no backup plan that includes it. "
                + "Add the VM to a plan there with `apus backup add PLAN`."
            losses.append(ProtectionLoss(vm.name, .backup, message))
        }
        if !terms.hasFailover, nodes.count > 1, vm.policy?.startsByItself != false, vm.policy?.possibleOwners.count != 1 {
            let message = "Site \(site.name) has only one node, so \(vm.name) cannot fail over automatically there."
            losses.append(ProtectionLoss(vm.name, .failover, message))
        }
        for name in vm.machine.definition.ruleSetNames(in: ruleSets ?? [:]) where !terms.ruleSets.contains(name) {
            let message = "\(vm.name) got the firewall rule set \(name) during the move, and could lose it."
            losses.append(ProtectionLoss(vm.name, .firewall, message))
        }
        return losses
    }

    /// The losses of a failover that ``ClusterMachine/definition(revertedTo:in:)`` cannot prevent.
    ///
    /// - Parameter definition: The definition that the VM gets from its recovery point.
    public func losses(failingOver vm: ClusterMachine, as definition: VMDefinition) -> [ProtectionLoss] {
        let firmware = losses(redefining: vm.name, as: definition).filter { [.secureBoot, .tpm].contains($0.protection) }
        guard vm.replication?.awaitsEncryption == true, vm.machine.encryption == nil else { return firmware }
        let message =
            "\(vm.name) is encrypted at its primary site, but would run unencrypted here. "
            + "To encrypt the replica first, run: apus vm encrypt \(vm.name)"
        return firmware + [ProtectionLoss(vm.name, .encryption, message)]
    }
}

extension PeerSite {
    /// Why the site would run a VM without its sender guard; nil if it keeps the guard, or the VM has none.
    ///
    /// - Parameter level: The highest configuration level that the site supports.
    public func guardObstacle(toReceiving definition: VMDefinition, at level: Int) -> String? {
        let settings = definition.interfaces.filter(\.isGuarded).map { "router.\($0.name)=yes" }
        guard level < ClusterState.safeDefaultsLevel, !settings.isEmpty else { return nil }
        return "Site \(name) runs an older version of Apus, where \(definition.name) could pose as a node, a gateway, a DHCP server or a "
            + "router. Update that site. To give up this filter at both sites instead, run: "
            + "apus vm set \(definition.name) \(settings.joined(separator: " "))"
    }
}

extension VMDefinition {
    /// The definition for a site that lacks the setting `router`. An adapter without a value is as unrestricted as a router.
    public var omittingRouters: VMDefinition {
        var definition = self
        for index in interfaces.indices where interfaces[index].isRouter == true { definition.interfaces[index].isRouter = nil }
        return definition
    }
}
