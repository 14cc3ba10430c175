import ClusterModel

extension ClusterState {
    mutating func setQuorumModel(
        _ model: QuorumModel, isAutomatic: Bool, at place: CommandPlace
    ) throws(CommandRejection) {
        let chosen = isAutomatic ? QuorumModel.recommended(nodes: nodes.count, witness: witness.witness) : model
        guard chosen.fits(witness.witness) else { throw .modelNeedsWitness(chosen, witness.witness) }
        quorum.model = chosen
        quorum.isModelAutomatic = isAutomatic
        recordEvent(
            .quorumModelSet, chosen == .diskOnly ? .warning : .information,
            with: ["model": chosen.rawValue, "automatic": String(isAutomatic)], at: place)
        // The votes follow by an entry of their own, which the log counts under both tables.
    }

    mutating func setQuorumOptions(
        isDynamic: Bool, secondsUntilStop: Int, at place: CommandPlace
    ) throws(CommandRejection) {
        try Self.check(secondsUntilStop: secondsUntilStop)
        quorum.isDynamic = isDynamic
        quorum.secondsUntilStop = secondsUntilStop
        recordEvent(
            .quorumOptionsSet, with: ["dynamic": String(isDynamic), "pauseLimitSeconds": pauseLimitSeconds?.description], at: place)
    }

    static func check(secondsUntilStop: Int) throws(CommandRejection) {
        let allowed = QuorumSettings.allowedSecondsUntilStop
        guard allowed.contains(secondsUntilStop) else {
            throw .invalidSetting(
                "The pause limit for VMs without quorum must be \(allowed.lowerBound) to \(allowed.upperBound) s, not \(secondsUntilStop) s."
            )
        }
    }

    /// Refused for nothing but an old version, which the log refuses too: the state's table must be the one that the log counts with.
    mutating func changeVotes(_ table: VoteTable, _ reason: String, at place: CommandPlace) throws(CommandRejection) {
        guard votes.version < .max, table.version == votes.version + 1 else {
            throw .staleVotes(proposed: table.version, current: votes.version)
        }
        votes = table
        let nodeVotes = table.nodes.sorted { $0.key < $1.key }.map { "\(name(of: $0.key))=\($0.value)" }
        recordEvent(.votesChanged, with: ["votes": nodeVotes.eventField, "witnessVotes": String(table.witness)], reason: reason, at: place)
    }

    mutating func recordForcedQuorum(
        _ table: VoteTable, _ present: [NodeID], _ reason: String, at place: CommandPlace
    ) throws(CommandRejection) {
        // Further than one: that is how the log tells a forced table (decision 0004).
        guard table.version > votes.version else { throw .staleVotes(proposed: table.version, current: votes.version) }
        votes = table
        let unknown = hasLevel(Self.eventCodeLevel) ? "unknown" : LegacyEventText.unknownOperator
        let who = place.requestedBy ?? place.proposer.map { name(of: $0) } ?? unknown
        forcedQuorum = ForcedQuorum(by: who, at: place.time, reason: reason, nodes: present.sorted())
        let names = present.sorted().map { name(of: $0) }.joined(separator: ", ")
        recordEvent(.quorumForced, .error, node: place.proposer, with: ["nodes": names], reason: reason, at: place)
        discardSavedStates(at: place)
    }

    mutating func setWitness(_ witness: Witness, number: UInt64, at place: CommandPlace) throws(CommandRejection) {
        // A copy that votes must be the copy that voted before: otherwise two majorities might share no replica.
        guard votes.witness == 0 else { throw .witnessStillVotes(self.witness.witness) }
        try check(witness)
        guard (witness == .none) == (number == 0) else {
            throw .invalidSetting(
                "The witness is not initialized. Set it with `apus cluster quorum set --witness auto`, which "
                    + "initializes it.")
        }
        if !quorum.isModelAutomatic, !quorum.model.fits(witness) { throw .modelNeedsWitness(quorum.model, witness) }
        self.witness = WitnessStatus(witness: witness, number: number, condition: .present, since: place.time)
        followNodeCount()
        recordEvent(witness == .none ? .witnessRemoved : .witnessSet, with: witness.eventFields, at: place)
    }

    func check(_ witness: Witness) throws(CommandRejection) {
        switch witness {
        case .none: break
        case .disk(let id):
            guard let disk = disks[id] else { throw .unknownDisk(id) }
            guard disk.use == .witness else { throw .diskInUse(id, by: "a Cluster Shared Volume") }
        case .fileShare(let path):
            guard path.hasPrefix("/") else {
                throw .invalidSetting("\"\(path)\" is not an absolute path. Specify the directory where every node mounts the share.")
            }
        }
    }

    mutating func setWitnessMaintenance(
        _ isOn: Bool, _ reason: String, at place: CommandPlace
    ) throws(CommandRejection) {
        guard witness.witness != .none else { throw .noWitness }
        if isOn {
            guard witness.condition != .maintenance else { throw .witnessNot(.present, is: .maintenance) }
        } else {
            guard witness.condition == .maintenance else { throw .witnessNot(.maintenance, is: witness.condition) }
        }
        witness.condition = isOn ? .maintenance : .present
        witness.since = place.time
        recordEvent(
            isOn ? .witnessMaintenanceStarted : .witnessMaintenanceEnded, isOn ? .warning : .information, with: witness.witness.eventFields,
            reason: reason, at: place)
    }

    mutating func witnessLost(_ reason: String, at place: CommandPlace) throws(CommandRejection) {
        guard witness.witness != .none else { throw .noWitness }
        guard witness.condition == .present else { throw .witnessNot(.present, is: witness.condition) }
        witness.condition = .lost
        witness.since = place.time
        // The outage of the storage already has an error event.
        let affected = Set((protectionAlerts ?? []).filter { $0.kind == .storage }.compactMap(\.node))
        let isEffect = hasLevel(Self.safeDefaultsLevel) && nodes.values.allSatisfy { $0.presence != .up || affected.contains($0.id) }
        recordEvent(
            .witnessUnreachable, isEffect && !affected.isEmpty ? .warning : .error, with: witness.witness.eventFields, reason: reason,
            at: place)
    }

    mutating func witnessReturned(at place: CommandPlace) throws(CommandRejection) {
        guard witness.witness != .none else { throw .noWitness }
        guard witness.condition == .lost else { throw .witnessNot(.lost, is: witness.condition) }
        witness.condition = .present
        witness.since = place.time
        recordEvent(.witnessReturned, with: witness.witness.eventFields, at: place)
    }

    /// An automatic model is worked out anew when the number of nodes or the witness changes.
    mutating func followNodeCount() {
        if quorum.isModelAutomatic { quorum.model = .recommended(nodes: nodes.count, witness: witness.witness) }
    }

    /// Earlier releases wrote nothing unencrypted to the witness for 60 s. Half of that allows for differing clocks.
    private static let shortestInClear = Duration.seconds(30)

    mutating func raiseLevel(to new: Int, at place: CommandPlace) throws(CommandRejection) {
        guard new > level ?? 1, new <= ClusterCoding.version else {
            throw .invalidSetting("The configuration level cannot be raised from \(level ?? 1) to \(new).")
        }
        let wasInClear = !hasLevel(Self.sealingLevel) && witness.witness != .none && !isYounger(than: Self.shortestInClear, at: place.time)
        if new >= Self.sealingLevel, authority != nil, wasInClear || !hasLevel(Self.sealingLevel) && !evicted.isEmpty { areKeysDue = true }
        if new >= Self.recoveryLevel, !knownRelocations.isEmpty { relocatedVMs = knownRelocations }
        let knewDiscards = hasLevel(Self.outcomeLevel)
        level = new
        if !knewDiscards { scheduleDiscardOfAllFreeSpace() }
        for (name, vm) in machines where vm.generationID == nil { renewGenerationID(of: name, at: place) }
        if new >= Self.safeDefaultsLevel { fillMissingValues() }
        startTokenPeriods(at: place)
        startRetentionPeriods(at: place)
        recordEvent(.levelRaised, with: ["level": String(new)], at: place)
    }

    /// Stores the values that releases before level 12 did not record, and that their readers have derived since.
    private mutating func fillMissingValues() {
        for (name, vm) in machines where vm.naming == nil {
            let naming = lastDeletion(named: name)
            machines[name]?.naming = naming
        }
        for (name, record) in backups?.plans ?? [:] { backups?.plans[name]?.adoptedOwners = record.effectiveAdoptedOwners }
    }

    mutating func addDisk(_ disk: ClusterDisk, at place: CommandPlace) throws(CommandRejection) {
        guard disks[disk.id] == nil else { throw .diskKnown(disk.id) }
        if disk.use == .witness, let problem = witnessProblem(of: disk.id) { throw .invalidSetting(problem) }
        disks[disk.id] = disk
        recordEvent(.diskAdded, with: ["disk": disk.id.rawValue, "volume": newField(volumes[disk.id])], at: place)
    }

    mutating func removeDisk(_ id: DiskID, at place: CommandPlace) throws(CommandRejection) {
        guard disks[id] != nil else { throw .unknownDisk(id) }
        if witness.witness == .disk(id: id) { throw .diskInUse(id, by: "the witness") }
        for name in machines.keys.sorted() {
            if let machine = machines[name]?.machine, machine.disks.contains(id) { throw .diskInUse(id, by: name.rawValue) }
        }
        if let image = images?.filter({ $0.value.extent.disk == id }).keys.min() { throw .diskInUse(id, by: "the image \(image)") }
        if transferExtents.contains(where: { $0.extent.disk == id }) { throw .diskInUse(id, by: "an unfinished drain") }
        if let lease = leases(on: id).first { throw .diskInUse(id, by: "an operation on \(name(of: lease.node))") }
        if hasLevel(Self.safeDefaultsLevel), let deleted = deletedMachines(on: id).first(where: { !$0.isDiscarded }) {
            throw .diskInUse(id, by: "the deleted VM \(deleted.machine.name)")
        }
        dropDeletedMachines { $0.machine.disks.contains(id) }
        let label = newField(volumes[id])
        disks[id] = nil
        recordEvent(.diskRemoved, with: ["disk": id.rawValue, "volume": label], at: place)
    }
}

extension Witness {
    fileprivate var eventFields: [String: String?] {
        switch self {
        case .none: [:]
        case .disk(let id): ["disk": id.rawValue]
        case .fileShare(let path): ["share": path]
        }
    }
}

extension VirtualMachine {
    /// Every shared disk that something of the machine lies on, in order.
    public var disks: [DiskID] {
        Set(allExtents.map(\.disk) + [ownershipSlot.disk]).sorted()
    }
}
