import ClusterModel
import Foundation

/// Which VMs are replicated, by name or by a tag rule, and which of them have a lag warning.
extension ClusterState {
    /// The rule that covers a VM. The first tag in alphabetical order wins. Rules for a site that is no longer paired are ignored.
    public func replicationRule(for vm: ClusterMachine) -> ReplicationRule? {
        replicationRules?.first { site($0.site) != nil && vm.machine.definition.hasTag(among: [$0.tag]) }
    }

    /// The VMs that a rule covers and that are not replicated yet, sorted by name.
    public var machinesAwaitingReplication: [ClusterMachine] {
        guard replicationRules != nil else { return [] }
        return machines.values.filter {
            $0.replication == nil && !$0.machine.isIncomplete && !$0.usesFaultTolerance && replicationRule(for: $0) != nil
        }.sorted { $0.name < $1.name }
    }

    mutating func changeReplicas(_ batch: ReplicationBatch, at place: CommandPlace) throws(CommandRejection) {
        // A rejection for one VM must leave the others unchanged.
        var next = self
        switch batch {
        case .add(let vms, let tag, let site, let options):
            var rule: ReplicationRule?
            if let tag { rule = try next.setRule(tag, site: site, options: options, at: place) }
            for id in vms { try next.replicate(id, to: rule?.site ?? site, options: options, defaults: rule?.settings, at: place) }
        case .remove(let vms, let tag):
            if let tag { next.removeRule(tag, at: place) }
            for id in vms { try next.stopReplicating(id, skipsCovered: tag != nil, at: place) }
        case .applyRules:
            for vm in machinesAwaitingReplication {
                guard let rule = replicationRule(for: vm) else { continue }
                try next.changeReplication(.configure(site: rule.site, settings: rule.settings), of: vm.machine.definition.id, at: place)
            }
        case .setLate(let vms, let isLate, let reason): next.setLate(Set(vms), isLate, reason: reason, at: place)
        case .setStale(let vms, let isStale):
            next.changeMachines(withIDs: vms) { if $0.replication?.role == .replica { $0.replication?.isStale = isStale ? true : nil } }
        case .confirmResumed(let vms): next.changeMachines(withIDs: vms) { if $0.replication != nil { $0.formerReplication = nil } }
        case .makeIndependent(let vms):
            next.changeMachines(withIDs: vms) { if $0.replication == nil { $0.formerReplication?.generation = nil } }
        case .allowDuplicate(let vm, let site):
            let record = FormerReplication(site: site, generation: nil)
            next.changeMachines(withIDs: [vm]) { if $0.replication == nil { $0.formerReplication = record } }
        case .allowReplacement(let vms):
            for (index, deleted) in (deletedMachines ?? []).enumerated() where deleted.replication?.role == .replica {
                if vms.contains(deleted.machine.definition.id) { next.deletedMachines?[index].isReplaceable = true }
            }
        }
        self = next
    }

    private mutating func setRule(
        _ tag: MachineTag, site id: UUID?, options: ReplicationOptions, at place: CommandPlace
    ) throws(CommandRejection) -> ReplicationRule {
        let old = replicationRules?.first { $0.tag == tag }
        guard let id = id ?? old?.site, let peer = site(id) else {
            throw .invalidSetting("Specify a paired site for the tag \(tag) with --to. See: apus site list")
        }
        let rule = ReplicationRule(tag: tag, site: id, settings: options.applied(to: old?.settings))
        if let problem = rule.settings.problem { throw .invalidSetting(problem) }
        replicationRules = ((replicationRules ?? []).filter { $0.tag != tag } + [rule]).sorted { $0.tag < $1.tag }
        if rule != old { recordEvent(.replicationRuleSet, with: ["tag": tag.rawValue, "site": peer.name.rawValue], at: place) }
        return rule
    }

    private mutating func removeRule(_ tag: MachineTag, at place: CommandPlace) {
        guard let rules = replicationRules, rules.contains(where: { $0.tag == tag }) else { return }
        replicationRules = rules.count == 1 ? nil : rules.filter { $0.tag != tag }
        recordEvent(.replicationRuleRemoved, with: ["tag": tag.rawValue], at: place)
    }

    private mutating func replicate(
        _ id: UUID, to site: UUID?, options: ReplicationOptions, defaults: ReplicationSettings?, at place: CommandPlace
    ) throws(CommandRejection) {
        guard let vm = machine(withID: id) else { throw .invalidSetting("One of the VMs was deleted. See: apus vm list") }
        if let current = vm.replication, !current.role.mayRun {
            throw .invalidSetting("Site \(siteName(current.site)) owns \(vm.name). Change its replication settings at that site.")
        }
        guard vm.replication?.settings.isTemporary != true else {
            throw .invalidSetting("\(vm.name) is being moved between sites. Try again after the move.")
        }
        guard let site = site ?? vm.replication?.site else {
            throw .invalidSetting("\(vm.name) is not replicated yet. Specify the site with --to. See: apus site list")
        }
        try changeReplication(
            .configure(site: site, settings: options.applied(to: vm.replication?.settings ?? defaults)), of: id, at: place)
    }

    private mutating func stopReplicating(_ id: UUID, skipsCovered: Bool, at place: CommandPlace) throws(CommandRejection) {
        guard let vm = machine(withID: id), vm.replication != nil else { return }
        guard let rule = replicationRule(for: vm) else { return try changeReplication(.disable, of: id, at: place) }
        guard skipsCovered else {
            throw .invalidSetting(
                "\(vm.name) is replicated because it has the tag \(rule.tag). Remove the tag from the VM first, or remove the rule with: "
                    + "apus replica remove --tag \(rule.tag)")
        }
    }

    private mutating func setLate(_ ids: Set<UUID>, _ isLate: Bool, reason: String?, at place: CommandPlace) {
        let names = machines.values.filter { vm in
            guard ids.contains(vm.machine.definition.id), let replication = vm.replication else { return false }
            return replication.role.hasLag && (replication.isLate == true) != isLate
        }.map(\.name).sorted()
        for name in names { machines[name]?.replication?.isLate = isLate ? true : nil }
        // A link outage affects all VMs at once, and must not flood the event log.
        for group in names.count > 5 ? [names] : names.map({ [$0] }) {
            recordEvent(
                isLate ? .replicationLate : .replicationCaughtUp, isLate ? .warning : .information, vm: group.count == 1 ? group[0] : nil,
                with: ["vms": VMSelection(names: group).description], reason: reason, at: place)
        }
    }
}
