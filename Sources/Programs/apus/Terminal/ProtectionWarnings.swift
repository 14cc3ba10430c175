import ClusterAPI
import ClusterModel
import NodeClient

extension Console {
    /// Writes warnings to standard error.
    static func warn(_ warnings: [String]?) {
        for warning in warnings ?? [] { progress("Warning: \(warning)\n") }
    }

    /// Warns if the VM has a standby, which the operation drops.
    static func warn(aboutSuspending status: VMStatus) {
        guard status.faultTolerance?.standby != nil else { return }
        warn([FaultTolerance.suspensionWarning(about: status.machine.name)])
    }
}

extension NodeClient {
    /// Shows the protection that a change would end.
    ///
    /// The change proceeds without warnings if the node is older or standalone, or if the user may not see them.
    func warn(about change: ProtectionImpactRequest) async {
        Console.warn((try? await call(Endpoints.protectionImpact, body: change))?.warnings)
    }

    /// Warns if no node could start the VM. The command proceeds without the warning if the check fails, as it does on an older node.
    ///
    /// - Parameter showsNotes: Whether to show the effects of the VM's host devices too.
    func warnIfUnableToStart(_ definition: VMDefinition, showsNotes: Bool = true) async {
        let outlook = try? await call(Endpoints.startOutlook, body: definition)
        Console.warn(outlook?.warning.map { [$0] })
        for note in outlook?.notes ?? [] where showsNotes { Console.progress("Note: \(note)\n") }
    }

    /// Names the firewall rule sets that new tags attach or detach. An older node has none.
    private func warnAboutRuleSets(changing old: VMDefinition, to new: VMDefinition) async {
        for ruleSet in ((try? await call(Endpoints.ruleSets)) ?? []).map(\.ruleSet) {
            let applies = ruleSet.applies(to: new)
            guard applies != ruleSet.applies(to: old) else { continue }
            Console.warn([
                "With these tags, the firewall rule set \(ruleSet.name) \(applies ? "applies" : "no longer applies") to \(old.name)."
            ])
        }
    }

    /// Warns if no node could start the changed VM, and shows the backup plans that it would leave with its new tags.
    func warn(aboutChanging old: VMDefinition, to new: VMDefinition) async {
        if old != new { await warnIfUnableToStart(new, showsNotes: old.hostDevices != new.hostDevices) }
        if old.isFaultTolerant == true, let status = try? await machine(old.name) {
            if status.planned != nil || !old.differsOnlyInMetadata(from: new) { Console.warn(aboutSuspending: status) }
        }
        if old.tags != new.tags { await warnAboutRuleSets(changing: old, to: new) }
        guard !Set(old.tags ?? []).isSubset(of: new.tags ?? []) else { return }
        await warn(about: ProtectionImpactRequest(tags: [old.name.rawValue: new.tags ?? []]))
    }
}
