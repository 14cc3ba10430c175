import ClusterModel

extension ClusterState {
    func machine(_ name: VMName) throws(CommandRejection) -> ClusterMachine {
        guard let machine = machines[name] else { throw .unknownMachine(name) }
        return machine
    }

    func checkDisks(of machine: VirtualMachine) throws(CommandRejection) {
        for disk in machine.disks where disks[disk] == nil { throw .unknownDisk(disk) }
    }

    /// No block and no ownership slot ever belongs to two machines, whoever gave it out.
    func checkRoom(of machine: VirtualMachine) throws(CommandRejection) {
        let others = machines.values.filter { $0.name != machine.name && $0.machine.sharesRoom(with: machine) }
        if let other = others.map(\.name).min() { throw .roomTaken(machine.name, by: other) }
        try checkKeptRoom(of: machine)
    }

    mutating func addMachine(
        _ machine: VirtualMachine, owner: NodeID, epoch: UInt64, at place: CommandPlace
    ) throws(CommandRejection) {
        _ = try member(owner)
        guard machines[machine.name] == nil, !machines.values.contains(where: { $0.machine.definition.id == machine.definition.id }) else {
            throw .machineNameUsed(machine.name)
        }
        if hasLevel(Self.safeDefaultsLevel), let obstacle = deletedVMObstacle(toUsing: machine.definition.id) {
            throw .invalidSetting(obstacle)
        }
        try checkDisks(of: machine)
        // One that is complete from the start was ordered by a version that did not know this rule. Its entry means what it meant then,
        // also when it is read again: the machine may have run for years.
        if machine.isIncomplete { try checkRoom(of: machine) }
        guard !isDiscarding(machine.allExtents) else { throw .roomTaken(machine.name, by: machine.name) }
        try checkImages(of: machine.definition)
        try checkNetworks(of: machine.definition)
        try checkEncryption(of: machine, replacing: nil)
        machines[machine.name] = ClusterMachine(machine: machine, owner: owner, epoch: epoch, desired: .stopped)
        recordNaming(of: machine.name, at: place)
        forgetHolder(of: machine.name)
        renewGenerationID(of: machine.name, at: place)
        if !machine.isIncomplete {
            recordEvent(.vmCreated, node: owner, vm: machine.name, at: place)
        }
    }

    mutating func recordNaming(of name: VMName, at place: CommandPlace) {
        let naming = ClusterMachine.Naming(lastEventID: lastEventID, time: place.time)
        if hasLevel(12) { machines[name]?.naming = naming }
    }

    mutating func changeMachine(_ new: VirtualMachine, at place: CommandPlace) throws(CommandRejection) {
        let old = try machine(new.name)
        var new = new
        new.definition = keepingFiltered(new.definition, at: place)
        guard old.machine.definition.id == new.definition.id, old.machine.ownershipSlot == new.ownershipSlot else {
            throw .machineChangesIdentity(new.name)
        }
        try checkDisks(of: new)
        try old.checkMemoryImages(against: new)
        if new.namedExtents != old.machine.namedExtents { try checkRoom(of: new) }
        if new.isIncomplete, old.desired == .running { throw .machineNotStopped(new.name) }
        if new.definition.isTemplate == true, old.isActive { throw .machineNotStopped(new.name) }
        if new.definition.cdroms != old.machine.definition.cdroms { try checkImages(of: new.definition) }
        try checkNetworks(of: new.definition, before: old.machine.definition)
        try checkEncryption(of: new, replacing: old.machine)
        try checkFaultTolerance(of: old) { $0.machine = new }
        // The standby has the devices and the disks that the VM had when it was built.
        if old.checkpointStandby != nil,
            new.definition.hardware != old.machine.definition.hardware || new.namedExtents != old.machine.namedExtents
        {
            dropStandby(of: new.name, .reconfigured, at: place)
        }
        machines[new.name]?.machine = new
        // A definition from a snapshot or a recovery point can predate the encryption.
        if new.encryption != nil { machines[new.name]?.machine.definition.isEncrypted = true }
        leaseExtents(of: old, keeping: new.allExtents, at: place)
        if old.planned == new.definition { machines[new.name]?.planned = nil }
        // A VM with host devices cannot migrate back after a drain.
        if new.definition.hasHostDevices {
            machines[new.name]?.drainedFrom = nil
            machines[new.name]?.isReturning = false
        }
        switch (old.machine.isIncomplete, new.isIncomplete) {
        case (true, false):
            recordEvent(.vmCreated, node: old.owner, vm: new.name, at: place)
        // Room that a disk is about to get is told of when the disk has it.
        case (false, false) where hasLevel(4) && new.definition.withHotAdded(nil) == old.machine.definition.withHotAdded(nil): break
        case (false, false):
            let wasPending = newField(old.planned == new.definition ? "true" : nil)
            recordEvent(.vmChanged, node: old.owner, vm: new.name, with: ["wasPending": wasPending], at: place)
        // Its deletion, or what is left of its creation, is told when it is gone.
        case (_, true): break
        }
        if new.definition.tags != old.machine.definition.tags, !backupPlanNames(including: old.machine.definition).isEmpty {
            recordEndOfBackups(of: [new.name], at: place)
        }
    }

    mutating func removeMachine(_ name: VMName, epoch: UInt64, at place: CommandPlace) throws(CommandRejection) {
        let machine = try machine(name)
        guard machine.epoch == epoch else { throw .staleEpoch(name, proposed: epoch, current: machine.epoch) }
        guard machine.desired == .stopped else { throw .machineNotStopped(name) }
        machines[name] = nil
        leaseExtents(of: machine, at: place)
        recordEvent(
            .vmDeleted, node: machine.owner, vm: name, with: ["vmDisplayName": machine.machine.definition.displayName?.description],
            at: place)
        replaceDependency(name, with: nil, at: place)
        // Any node may have a definition of it from an earlier ownership.
    }

    mutating func startMachine(_ name: VMName, at place: CommandPlace) throws(CommandRejection) {
        let machine = try machine(name)
        guard !machine.machine.isIncomplete else { throw .machineIncomplete(name) }
        guard machine.machine.definition.isTemplate != true else { throw .invalidSetting(VMDefinition.startRefusal(ofTemplate: name)) }
        if let obstacle = replicationObstacle(toStarting: machine) { throw .invalidSetting(obstacle) }
        if let problem = missingKeyProblem(of: machine.machine) { throw .invalidSetting(problem) }
        if let problem = missingRuleSetProblem(of: machine.startDefinition) { throw .invalidSetting(problem) }
        if let problem = deviceMappingProblem(of: machine) { throw .invalidSetting(problem) }
        // Wanting twice what is wanted already is no mistake; the effect is safe to repeat.
        if machine.desired != .running {
            if let rival = rival(of: name) { throw .sharesRoom(name, with: rival) }
            machines[name]?.desired = .running
            machines[name]?.replication?.isStopped = nil
            recordStart(of: name, at: place)
            recordEvent(.vmStarted, node: machine.owner, vm: name, at: place)
        }
    }

    mutating func stopMachine(_ name: VMName, reason: String? = nil, at place: CommandPlace) throws(CommandRejection) {
        let machine = try machine(name)
        if machine.desired != .stopped {
            machines[name]?.desired = .stopped
            machines[name]?.isPaused = nil
            // The move of a VM whose failover never completed has no event yet.
            if let source = machine.pendingStart?.source, source != machine.owner {
                recordEvent(.vmReassigned, node: machine.owner, vm: name, with: ["source": self.name(of: source)], at: place)
            }
            recordEvent(.vmStopped, node: machine.owner, vm: name, reason: newField(reason), at: place)
        }
    }

    /// - Parameter hasOwnerStopped: Whether the owner itself confirms that it no longer writes to the VM, which replaces its fence.
    mutating func changeOwner(_ change: OwnerChange, hasOwnerStopped: Bool = false, at place: CommandPlace) throws(CommandRejection) {
        let machine = try machine(change.machine)
        let destination = try member(change.to)
        guard machine.owner == change.from else {
            throw .notOwner(
                change.machine, claimed: NodeName(unchecked: name(of: change.from)), owner: NodeName(unchecked: name(of: machine.owner)))
        }
        guard machine.epoch < .max, change.epoch == machine.epoch + 1 else {
            throw .staleEpoch(change.machine, proposed: change.epoch, current: machine.epoch)
        }
        guard destination.presence == .up else { throw .nodeIsDown(destination.name, destination.presence) }
        if change.cause == .failover, !hasOwnerStopped, let source = nodes[change.from] {
            guard isHarmless(source, to: machine.machine) else { throw .nodeMayStillWrite(source.name) }
        }
        try checkTakeover(change, of: machine)
        endStandby(with: change, at: place)
        machines[change.machine]?.owner = change.to
        machines[change.machine]?.epoch = change.epoch
        let isRenewed = change.from == change.to
        if hasLevel(6), !isRenewed || machine.arrival == nil {
            // An owner that renews its claim has had the machine since the epoch before at least.
            machines[change.machine]?.arrival = .init(
                epoch: isRenewed ? machine.epoch : change.epoch, cause: change.cause, from: change.from)
        }
        machines[change.machine]?.problem = nil
        machines[change.machine]?.pendingStart?.release = nil
        let isDrained = change.cause == .migration && nodes[change.from]?.service == .draining
        // An older version would keep neither this nor its failovers, and all members have the same state.
        let drainedFrom = isDrained && hasLevel(2) && !machine.machine.definition.hasHostDevices ? change.from : nil
        machines[change.machine]?.drainedFrom = drainedFrom
        machines[change.machine]?.isReturning = false
        let source = ["source": name(of: change.from)]
        switch change.cause {
        case .migration:
            if hasLevel(Self.safeDefaultsLevel), machine.desired == .running, machine.machine.definition.hasHostDevices {
                let details = ["source": name(of: change.from), "starts": "true"]
                recordEvent(.vmReassigned, node: change.to, vm: change.machine, with: details, reason: change.reason, at: place)
                recordStart(of: change.machine, at: place)
            } else {
                recordEvent(.vmMigrated, node: change.to, vm: change.machine, with: source, reason: newField(change.reason), at: place)
            }
            // Both ends of a migration wait for exactly this entry; they need no order.
            return
        case .failover:
            if hasLevel(2) { machines[change.machine]?.failovers = (machine.failovers ?? []).suffix(99) + [place.time] }
            recordFailover(of: machine, to: change.to, at: place)
            machines[change.machine]?.pendingStart?.standbyGeneration = change.standbyGeneration
        case .reconciliation where change.from == change.to:
            recordEvent(.vmOwnershipRenewed, node: change.to, vm: change.machine, at: place)
        case .reconciliation:
            recordEvent(.vmOwnerCorrected, .warning, node: change.to, vm: change.machine, at: place)
        }
    }

    mutating func setPolicy(_ policy: MachinePolicy, of name: VMName, at place: CommandPlace) throws(CommandRejection) {
        let machine = try machine(name)
        if let mistake = policy.mistake { throw .invalidSetting(mistake) }
        if let names = policy.startAfter, let problem = StartDependencies(in: self).problem(of: name, startingAfter: names) {
            throw .invalidSetting(problem)
        }
        try checkFaultTolerance(of: machine) { $0.policy = policy }
        machines[name]?.policy = policy == MachinePolicy() ? nil : policy
        recordEvent(.vmPolicyChanged, node: machine.owner, vm: name, at: place)
    }

    mutating func recordReconciliation(
        _ id: NodeID, _ findings: [ReconciliationFinding], at place: CommandPlace
    ) throws(CommandRejection) {
        _ = try member(id)
        for finding in findings {
            // A machine deleted or moved while the node looked is no mistake of the node; only the owner's word counts.
            if machines[finding.machine]?.owner == id { machines[finding.machine]?.problem = finding.problem }
            guard let sentence = finding.sentence else { continue }
            let severity = finding.severity ?? (finding.problem == nil ? .information : .warning)
            recordEvent(.vmNote, severity, node: id, vm: finding.machine, with: ["text": sentence], reason: finding.problem, at: place)
        }
    }
}
