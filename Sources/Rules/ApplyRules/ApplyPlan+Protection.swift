import ClusterModel

/// What the rule for protections needs to know about a plan (decision 0130).
extension ApplyPlan {
    /// The result of all steps; nil if no step can lower a protection.
    public var proposedChanges: ProtectionImpactRequest? {
        var nothing = ProtectionImpactRequest(deletedVMs: [], plans: [], removedPlans: [])
        (nothing.definitions, nothing.ruleSets, nothing.removedRuleSets) = ([], [], [])
        var changes = nothing
        for step in steps {
            switch step.action {
            case .deleteVM(let vm): changes.deletedVMs?.append(vm.name)
            case .changeVM(let new, _, _): changes.definitions?.append(new)
            default: break
            }
            if let plan = step.action.change(of: BackupPlan.self)?.new { changes.plans?.append(plan) }
            if let plan = step.action.removal(of: BackupPlan.self) { changes.removedPlans?.append(plan.name) }
            if let ruleSet = step.action.change(of: FirewallRuleSet.self)?.new { changes.ruleSets?.append(ruleSet) }
            if let ruleSet = step.action.removal(of: FirewallRuleSet.self) { changes.removedRuleSets?.append(ruleSet.name) }
        }
        return changes == nothing ? nil : changes
    }

    /// The losses whose setting the document of their VM omits.
    public func unspecified(among losses: [ProtectionLoss]) -> [ProtectionLoss] {
        var specified: [VMName: Set<String>] = [:]
        let affected = Set(losses.compactMap(\.vm))
        for step in steps {
            guard case .changeVM(let new, let old, _) = step.action, affected.contains(old.name), let source = step.source else { continue }
            var keys = Set(VMSettings.vm.map(\.info.key).filter(source.has))
            for (index, adapter) in new.interfaces.enumerated() {
                for key in VMSettings.adapter.map(\.info.key) where source.has("networks[\(index)].\(key)") {
                    keys.insert("\(key).\(adapter.name)")
                }
            }
            specified[old.name] = keys
        }
        return losses.filter { loss in
            guard let vm = loss.vm, let setting = loss.setting else { return true }
            return specified[vm]?.contains(setting) != true
        }
    }

    /// The consent for a single step, once the losses of the whole plan are accepted.
    ///
    /// A VM joins its new backup plan in one step and leaves the old one in another, and deletions come last.
    public func stepConsent(given consent: LossConsent) -> LossConsent {
        var result = LossConsent(accepting: consent.accepted + [.backupPlan])
        result.deletedVMs = proposedChanges?.deletedVMs ?? []
        return result
    }
}
