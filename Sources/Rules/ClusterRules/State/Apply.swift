import ClusterModel

/// Where in the log a command stands, and what came with it.
public struct CommandPlace: Hashable, Sendable {
    /// ``LogEntry/index``.
    public var index: UInt64
    /// ``CommandProposal/time``: by the proposer's clock.
    public var time: WallTime
    /// The node that proposed it.
    public var proposer: NodeID?
    /// ``CommandProposal/requestedBy``.
    public var requestedBy: String?
    /// Whether the command is part of ``ClusterCommand/guarded(commands:consent:)``.
    var isRequest = false
    public init(index: UInt64, time: WallTime, proposer: NodeID? = nil, requestedBy: String? = nil) {
        self.index = index
        self.time = time
        self.proposer = proposer
        self.requestedBy = requestedBy
    }
}

/// Decides what a committed command means, alike on every node. What a command does stands in a function of ``ClusterState`` that is called
/// as the command.
///
/// - Throws: ``CommandRejection``; then the state is untouched. Every handler checks everything before it changes anything.
public func apply(
    _ command: ClusterCommand, at place: CommandPlace, to state: inout ClusterState
) throws(CommandRejection) {
    guard state.destroyedAt == nil else { throw .destroyed }
    if case .createCluster(let founding) = command { return try state.createCluster(founding, at: place) }
    guard state.identity != nil else { throw .notFormed }
    let before = command.changesSettings && state.hasLevel(ClusterState.safeDefaultsLevel) ? state : nil

    switch command {
    case .createCluster: throw .notFormed  // Handled above.
    case .destroyCluster(let reason): state.destroyCluster(reason, at: place)

    case .addNode(let node): try state.addNode(node, at: place)
    case .evictNode(let node, let reason): try state.evictNode(node, reason, at: place)
    case .nodeUp(let node): try state.nodeUp(node, at: place)
    case .nodeDown(let node, let presence, let reason, let loss): try state.nodeDown(node, presence, reason, loss: loss, at: place)
    case .nodeAwaited(let node): try state.nodeAwaited(node, at: place)
    case .nodeLate(let node): try state.nodeLate(node, at: place)
    case .setIsolated(let node, let loss, let isIsolated): try state.setIsolated(node, isIsolated, loss: loss, at: place)
    case .requestFence(let node): try state.requestFence(node, at: place)
    case .recordPartialFence(let node, let reason, let loss): try state.recordPartialFence(of: node, reason, loss: loss, at: place)
    case .pauseNode(let node, let drain, let reason, let untilUp, let savesVMs):
        try state.pauseNode(node, drain: drain, untilUp: untilUp, reason, at: place)
        state.nodes[node]?.savesVMs = savesVMs
    case .confirmNodeOff(let node, let reason): try state.confirmNodeOff(node, reason, at: place)
    case .setFenceDevice(let node, let device): try state.setFenceDevice(device, of: node, at: place)
    case .setWatchdog(let node, let seconds, let isPrecise): try state.setWatchdog(of: node, seconds, isPrecise: isPrecise == true)
    case .setInitiatorPorts(let node, let ports): try state.setInitiatorPorts(ports, of: node)
    case .setProcessor(let node, let processor): try state.setProcessor(processor, of: node)
    case .setFencingOrder(let levels): try state.setFencingOrder(levels, at: place)
    case .setMemoryPromise(let percent): try state.setMemoryPromise(percent, at: place)
    case .setBalancing(let change): try state.setBalancing(change, at: place)
    case .recordProtection(let change): state.recordProtection(change, at: place)
    case .changeAcknowledgments(let change): try state.changeAcknowledgments(change, at: place)
    case .changeRehearsals(let change): try state.changeRehearsals(change, at: place)
    case .recordBalancing(let move): try state.recordBalancing(move, at: place)
    case .endQuarantine(let node, let loss): try state.endQuarantine(of: node, loss: loss, at: place)
    case .nodeDrained(let node): try state.nodeDrained(node, at: place)
    case .resumeNode(let node, let failback): try state.resumeNode(node, failback: failback ?? false, at: place)

    case .setQuorumModel(let model, let isAutomatic): try state.setQuorumModel(model, isAutomatic: isAutomatic, at: place)
    case .setQuorumOptions(let isDynamic, let seconds):
        try state.setQuorumOptions(isDynamic: isDynamic, secondsUntilStop: seconds, at: place)
    case .setResilience(let settings, let removesLimit):
        try state.setResilience(settings, removesIsolationLimit: removesLimit == true, at: place)
    case .changeVotes(let table, let reason): try state.changeVotes(table, reason, at: place)
    case .recordForcedQuorum(let table, let nodes, let reason):
        try state.recordForcedQuorum(table, nodes, reason, at: place)
    case .setWitness(let witness, let number): try state.setWitness(witness, number: number, at: place)
    case .setWitnessMaintenance(let isOn, let reason): try state.setWitnessMaintenance(isOn, reason, at: place)
    case .witnessLost(let reason): try state.witnessLost(reason, at: place)
    case .witnessReturned: try state.witnessReturned(at: place)

    case .addDisk(let disk): try state.addDisk(disk, at: place)
    case .removeDisk(let disk): try state.removeDisk(disk, at: place)
    case .changeVolume(let change): try state.changeVolume(change, at: place)
    case .changeLeases(let change): try state.changeLeases(change, at: place)
    case .changeEncryption(let change): try state.changeEncryption(change, at: place)

    case .addMachine(let machine, let owner, let epoch): try state.addMachine(machine, owner: owner, epoch: epoch, at: place)
    case .changeMachine(let machine): try state.changeMachine(machine, at: place)
    case .removeMachine(let name, let epoch): try state.removeMachine(name, epoch: epoch, at: place)
    case .startMachine(let name): try state.startMachine(name, at: place)
    case .stopMachine(let name, let reason): try state.stopMachine(name, reason: reason, at: place)
    case .changePower(let name, let epoch, let change): try state.changePower(change, of: name, epoch: epoch, at: place)
    case .changeOwner(let change): try state.changeOwner(change, at: place)
    case .recordBalloon(let name, let epoch, let report): try state.recordBalloon(report, of: name, epoch: epoch, at: place)
    case .changeCheckpointStandby(let name, let epoch, let change):
        try state.changeCheckpointStandby(change, of: name, epoch: epoch, at: place)
    case .changeStart(let name, let epoch, let change): try state.changeStart(change, of: name, epoch: epoch, at: place)
    case .setPolicy(let name, let policy): try state.setPolicy(policy, of: name, at: place)
    case .planMachine(let name, let definition): try state.planMachine(definition, of: name, at: place)
    case .renameMachine(let name, let new, let spelling): try state.renameMachine(name, to: new, spelled: spelling, at: place)
    case .shelveMachine(let name, let epoch): try state.shelveMachine(name, epoch: epoch, at: place)
    case .restoreMachine(let id, let name, let owner, let macAddresses, let spelling):
        try state.restoreMachine(id, as: name, spelled: spelling, owner: owner, macAddresses: macAddresses ?? [:], at: place)
    case .discardMachine(let id): try state.discardMachine(id, at: place)
    case .changeRetention(let change): try state.changeRetention(change, at: place)
    case .forgetMachine(let id): state.dropDeletedMachines { $0.machine.definition.id == id }
    case .setImage(let name, let image): try state.setImage(image, named: name, at: place)
    case .removeImage(let name): try state.removeImage(name, at: place)
    case .recordReconciliation(let node, let findings): try state.recordReconciliation(node, findings, at: place)

    case .renewAuthority(let authority): try state.renewAuthority(authority, at: place)
    case .setCorosyncKey(let key): try state.setCorosyncKey(key, at: place)
    case .recordCertificate(let certificate): try state.recordCertificate(certificate, at: place)
    case .setUser(let change): try state.setUser(change, at: place)
    case .confirmUser(let user): try state.confirmUser(user, at: place)
    case .recordProviderCheck(let user, let check): try state.recordProviderCheck(check, of: user, at: place)
    case .removeUser(let name): try state.removeUser(name, at: place)
    case .addAccessToken(let name, let token): try state.addAccessToken(token, of: name, at: place)
    case .removeAccessToken(let name, let label): try state.removeAccessToken(label, of: name, at: place)
    case .endSession(let id, let end): state.endSession(id, until: end, at: place)
    case .setSignOn(let provider): try state.setSignOn(provider, at: place)
    case .changeDirectory(let change): try state.changeDirectory(change, at: place)
    case .takeProof(let name, let proof): try state.takeProof(proof, of: name, at: place)
    case .beginOperation(let operation): try state.beginOperation(operation, at: place)
    case .advanceOperation(let id, let step): try state.advanceOperation(id, step)
    case .endOperation(let id, let problem): try state.endOperation(id, problem, at: place)
    case .beginUpdate(let update): try state.beginUpdate(update, at: place)
    case .nodeUpdated(let node): try state.nodeUpdated(node, at: place)
    case .endUpdate(let problem): try state.endUpdate(problem, at: place)
    case .setNetwork(let network): try state.setNetwork(network, at: place)
    case .removeNetwork(let name): try state.removeNetwork(name, at: place)
    case .setRuleSet(let set): try state.setRuleSet(set, at: place)
    case .removeRuleSet(let name): try state.removeRuleSet(name, at: place)
    case .setDeviceMapping(let mapping): try state.setDeviceMapping(mapping, at: place)
    case .removeDeviceMapping(let name): try state.removeDeviceMapping(name, at: place)
    case .setShare(let record): try state.setShare(record, at: place)
    case .removeShare(let name): try state.removeShare(name, at: place)
    case .changeReplicas(let batch): try state.changeReplicas(batch, at: place)
    case .changeReplication(let id, let change): try state.changeReplication(change, of: id, at: place)
    case .changeSites(let change): try state.changeSites(change, at: place)
    case .changeBackups(let change): try state.changeBackups(change, at: place)
    case .transaction(let commands, let preconditions): try state.applyTransaction(commands, if: preconditions, at: place)
    case .guarded(let commands, let consent): try state.applyGuarded(commands, with: consent, at: place)
    case .checkAddresses(let name, let includesIPAddresses): try state.checkAddresses(of: name, includingIPAddresses: includesIPAddresses)
    case .recordTask(let receipt): state.recordTask(receipt)
    case .raiseLevel(let level): try state.raiseLevel(to: level, at: place)
    case .noteEvent(let note):
        state.recordEvent(.note, note.severity, node: note.node, with: ["text": note.sentence], reason: note.cause, at: place)

    case .setReceiver(let receiver): try state.setReceiver(receiver, at: place)
    case .removeReceiver(let name): try state.removeReceiver(name, at: place)
    case .recordDeliveries(let reports): state.recordDeliveries(reports, at: place)
    }
    if let before { state.recordChanges(since: before) }
    state.dropStandbys(after: command, at: place)
    state.pruneDiscards()
}

extension ClusterState {
    /// Adds an event to the event log.
    ///
    /// The names of `node` and `vm` become fields, and so does `reason`, which is text from the command. Fields that are nil are omitted.
    /// Fields are replicated state: pass names, numbers and raw values, never display text.
    mutating func recordEvent(
        _ code: EventCode, _ severity: ClusterEvent.Severity = .information, node: NodeID? = nil, vm: VMName? = nil,
        with details: [String: String?] = [:], reason: String? = nil, at place: CommandPlace
    ) {
        lastEventID += 1
        var fields = details.compactMapValues(\.self)
        fields["node"] = node.map { name(of: $0) }
        fields["vm"] = vm?.rawValue
        if let spelling = vm.flatMap({ machines[$0]?.machine.definition.displayName }) { fields["vmDisplayName"] = spelling.description }
        fields["reason"] = reason?.isEmpty == true ? nil : reason
        if hasLevel(Self.eventCodeLevel) {
            history.append(
                ClusterEvent(
                    id: lastEventID, time: place.time, node: node, machine: vm, user: place.requestedBy, severity: severity, code: code,
                    fields: fields))
        } else {
            let text = LegacyEventText(code: code, fields: fields, level: level ?? 1)
            // Older versions would keep less of it, and all copies must be the same.
            let hasSubjects = hasLevel(3)
            history.append(
                ClusterEvent(
                    id: lastEventID, time: place.time, node: node, machine: hasSubjects ? vm : nil,
                    user: hasSubjects ? place.requestedBy : nil, kind: code.kind, severity: severity,
                    cause: text.cause(requestedBy: place.requestedBy), sentence: text.sentence))
        }
        if history.count > Self.historyLimit { history.removeFirst(history.count - Self.historyLimit) }
    }

    /// A field that events have had since ``safeDefaultsLevel``. Below that level, all nodes must omit it.
    func newField(_ value: String?) -> String? { hasLevel(Self.safeDefaultsLevel) ? value : nil }

    mutating func recordStart(of name: VMName, at place: CommandPlace) {
        if hasLevel(Self.safeDefaultsLevel) { machines[name]?.startedAt = place.time }
    }

    func member(_ node: NodeID) throws(CommandRejection) -> ClusterNode {
        if let member = nodes[node] { return member }
        if let former = evicted[node] { throw .nodeEvicted(former.name, reason: former.reason) }
        throw .unknownNode(node)
    }
}

extension Sequence<String> {
    /// The items as the value of a list field of an event.
    var eventField: String { joined(separator: ", ") }
}
