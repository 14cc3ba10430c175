import ClusterModel
import Foundation

/// Adds the old and new values of settings to the events that report their change (decision 0149).
extension ClusterState {
    /// Completes the events that a command has added.
    mutating func recordChanges(since before: ClusterState) {
        for index in history.indices.suffix(Int(clamping: lastEventID - before.lastEventID)) {
            let event = history[index]
            guard let code = event.code.flatMap(EventCode.init), let fields = event.fields else { continue }
            let (old, new) = (before.settings(of: code, EventFields(fields)), settings(of: code, EventFields(fields)))
            let changes = SettingsComparison(from: code == .vmCreated ? nil : old, to: new).fields
            guard !changes.isEmpty else { continue }
            history[index] = event.replacingFields(with: fields.merging(changes) { $1 })
            // A request first stores its whole definition as pending, and then applies the part that can change immediately.
            guard code == .vmChanged, index > 0, case let previous = history[index - 1], previous.time == event.time,
                previous.machine == event.machine,
                [EventCode.vmChangesPending, .vmChangesCleared].contains(where: { $0.rawValue == previous.code })
            else { continue }
            history[index - 1] = previous.replacingFields(with: (previous.fields ?? [:]).filter { changes[$0.key] != $0.value })
        }
    }

    /// The stored settings that an event is about; nil if the object does not exist, or if the event reports no change of settings.
    private func settings(of code: EventCode, _ fields: EventFields) -> (any Encodable)? {
        func name<Name: OperatorName>(_ field: String) -> Name { Name(unchecked: fields[field] ?? "") }
        var vm: ClusterMachine? { machines[name("vm")] }
        switch code {
        case .vmCreated:
            let rules = vm?.machine.definition.interfaces.compactMap { adapter in adapter.rules.map { (adapter.name, ["rules": $0]) } }
            return rules.flatMap { $0.isEmpty ? nil : ["interfaces": Dictionary($0) { first, _ in first }] }
        case .vmChanged: return vm?.machine.definition
        case .vmChangesPending, .vmChangesCleared: return vm.map { $0.planned ?? $0.machine.definition }
        case .vmPolicyChanged: return vm.map { $0.policy ?? MachinePolicy() }
        case .networkSet, .networkRemoved: return ClusterNetwork.stored(name("network"), in: self)
        case .ruleSetConfigured, .ruleSetRemoved: return FirewallRuleSet.stored(name("ruleSet"), in: self)
        case .deviceMappingSet, .deviceMappingRemoved: return DeviceMapping.stored(name("mapping"), in: self)
        case .backupPlanSet, .backupPlanRemoved: return BackupPlan.stored(name("plan"), in: self).map(addingS3Settings)
        case .shareSet, .shareRemoved: return shares?[name("share")]
        case .backendChanged: return backends
        case .userChanged, .userRemoved, .directoryUserUpdated: return users?[name("user")].map(UserSettings.init)
        case .ssoEnabled, .ssoDisabled: return signOn
        case .directorySet, .directoryRemoved: return directory
        case .receiverSet, .receiverRemoved: return receivers?[name("receiver")]?.receiver
        case .fenceDeviceSet, .fenceDeviceRemoved: return node(named: name("node"))?.fenceDevice
        case .fencingOrderSet: return ["order": (fencingOrder ?? FencingLevel.allCases).map(\.rawValue).eventField]
        case .quorumModelSet, .quorumOptionsSet, .resilienceSet: return quorum
        case .memoryOvercommitSet: return ["percent": memoryPercent ?? MemoryPromise.usual]
        case .retentionSet: return ["seconds": deletedRetention]
        case .balancingSet: return balancing ?? BalancingSettings()
        case .siteChanged: return sites?.peers[name("site")]
        case .replicationConfigured: return vm?.replication?.settings
        case .replicationRuleSet, .replicationRuleRemoved: return replicationRules?.first { $0.tag == name("tag") }
        case .rehearsalScheduled, .rehearsalRemoved: return rehearsals?[name("rehearsal")]?.schedule
        default: return nil
        }
    }
}

/// The part of a user that administrators set.
private struct UserSettings: Encodable {
    let role: UserRole
    let tags: [MachineTag]?
    let needsSecondFactor: Bool?
    /// Shows that the credential has changed.
    let credential: Secret

    init(of user: ClusterUser) {
        (role, tags, needsSecondFactor) = (user.role, user.tags, user.needsSecondFactor)
        credential = Secret(String(user.credentialSince.rawValue))
    }
}

extension ClusterCommand {
    /// Whether the command can change settings. Other commands need no copy of the previous state.
    var changesSettings: Bool {
        switch self {
        case .changeMachine, .planMachine, .setPolicy, .setNetwork, .removeNetwork, .setRuleSet, .removeRuleSet, .setDeviceMapping,
            .removeDeviceMapping, .changeBackups(.setPlan), .changeBackups(.removePlan), .setShare, .removeShare, .changeVolume, .setUser,
            .removeUser, .setSignOn, .changeDirectory, .setReceiver, .removeReceiver, .setFenceDevice, .setFencingOrder, .setQuorumModel,
            .setQuorumOptions, .setResilience, .setMemoryPromise, .changeRetention(.set), .setBalancing, .changeSites, .changeReplication,
            .changeReplicas, .changeRehearsals:
            true
        default: false
        }
    }
}
