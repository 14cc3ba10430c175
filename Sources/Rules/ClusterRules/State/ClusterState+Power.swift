import ClusterModel

/// Pauses, saved states and snapshots. A saved state exists only while the disks are as the guest left them (decision 0048).
extension ClusterState {
    mutating func changePower(_ change: PowerChange, of name: VMName, epoch: UInt64, at place: CommandPlace) throws(CommandRejection) {
        var vm = try machine(name)
        guard vm.epoch == epoch else { throw .staleEpoch(name, proposed: epoch, current: vm.epoch) }
        let previous = vm.snapshots
        let code = try vm.apply(change)
        machines[name] = vm
        if change == .restart || change == .reset { recordStart(of: name, at: place) }
        if case .revert = change { renewGenerationID(of: name, at: place) }
        let snapshot: SnapshotName? =
            switch change {
            case .addSnapshot(let name, _), .removeSnapshot(let name), .revert(let name): name
            default: nil
            }
        let spelling = snapshot.flatMap { vm.snapshots?[$0.rawValue] ?? previous?[$0.rawValue] }?.displayName
        let fields = ["snapshot": snapshot?.rawValue, "snapshotDisplayName": spelling?.description]
        if let code { recordEvent(code, node: vm.owner, vm: name, with: fields, at: place) }
    }

    /// A forced log may lack the entry that used up a saved state, after which the guest wrote to its disks.
    mutating func discardSavedStates(at place: CommandPlace) {
        for name in machines.filter({ $0.value.savedState != nil }).keys.sorted() {
            machines[name]?.savedState = nil
            recordEvent(.vmStateDiscarded, .warning, vm: name, with: ["forced": "true"], at: place)
        }
        for index in (deletedMachines ?? []).indices { deletedMachines?[index].savedState = nil }
    }
}

extension ClusterMachine {
    /// - Returns: The event to record, if any.
    fileprivate mutating func apply(_ change: PowerChange) throws(CommandRejection) -> EventCode? {
        switch change {
        case .pause:
            guard desired == .running, savedState == nil else { throw .invalidSetting("\(name) is not running.") }
            defer { isPaused = true }
            return isPaused == true ? nil : .vmPaused
        case .resume, .boot:
            defer { isPaused = nil }
            return isPaused == true && change == .resume ? .vmResumed : nil
        case .restart: return .vmRestarted
        case .reset: return .vmReset
        case .save(let image, let staysStopped):
            guard savedState == nil, machine.reverting == nil else { throw .invalidSetting("\(name) is not running.") }
            try check(image)
            savedState = image
            if staysStopped { (desired, isPaused) = (.stopped, nil) }
            return .vmSaved
        case .restore(let checksum):
            guard savedState?.checksum == checksum, machine.reverting == nil else {
                throw .invalidSetting("The saved state of \(name) changed while it was being loaded. Start the VM again.")
            }
            savedState = nil
            return .vmStateRestored
        case .discardSavedState:
            guard savedState != nil else { throw .invalidSetting("\(name) has no saved state.") }
            (savedState, isPaused) = (nil, nil)
            return .vmStateDiscarded
        case .addSnapshot(let snapshot, let details):
            guard machine.partialSnapshot == snapshot else { throw .invalidSetting("Snapshot \(snapshot) is not being created.") }
            if let problem = snapshotProblem(
                description: details.description, hasMemory: details.memory != nil, displayName: details.displayName)
            {
                throw .invalidSetting(problem)
            }
            if let image = details.memory { try check(image) }
            machine.partialSnapshot = nil
            setDetails(details == SnapshotDetails() ? nil : details, of: snapshot)
            return .snapshotCreated
        case .removeSnapshot(let snapshot):
            try requireNoSnapshotWork()
            machine.partialSnapshot = snapshot
            setDetails(nil, of: snapshot)
            return .snapshotDeleted
        case .revert(let snapshot):
            try requireNoSnapshotWork()
            let memory = snapshots?[snapshot.rawValue]?.memory
            machine.reverting = snapshot
            let definition = machine.definition.withHotAdded(memory?.hotAdded)
            savedState = memory?.changedHardware(in: definition).isEmpty == true ? memory : nil
            if savedState != nil { machine.definition = definition }
            (isPaused, balloon) = (nil, nil)
            return .vmReverted
        }
    }

    private mutating func setDetails(_ details: SnapshotDetails?, of snapshot: SnapshotName) {
        var all = snapshots ?? [:]
        all[snapshot.rawValue] = details
        snapshots = all.isEmpty ? nil : all
    }

    private func requireNoSnapshotWork() throws(CommandRejection) {
        guard let other = machine.reverting ?? machine.partialSnapshot else { return }
        throw .invalidSetting("An operation on snapshot \(other) of \(name) is incomplete. Try again in a moment.")
    }

    private func check(_ image: MemoryImage) throws(CommandRejection) {
        guard machine.room(of: image.extent) >= image.byteCount, image.changedHardware(in: machine.definition).isEmpty else {
            throw .invalidSetting("\(name) was changed while its memory was being saved. Try again.")
        }
    }

    /// Rejects a new version of the VM that would invalidate one of its memory images.
    func checkMemoryImages(against new: VirtualMachine) throws(CommandRejection) {
        if let problem = savedStateConflict(with: new.definition) { throw .invalidSetting(problem) }
        let revertsDisks = savedState != nil && new.reverting != nil && new.reverting != machine.reverting
        guard !revertsDisks, memoryImages.allSatisfy({ new.room(of: $0.extent) >= $0.byteCount }) else {
            throw .invalidSetting("\(name) was saved during this change. Try again.")
        }
    }

    /// Whether the guest is meant to run, or has a saved state to continue from.
    public var isActive: Bool { desired == .running || savedState != nil }

    /// Why the VM cannot have a definition while it is saved; nil if it can.
    public func savedStateConflict(with definition: VMDefinition) -> String? {
        guard let changed = savedState?.changedHardware(in: definition), !changed.isEmpty else { return nil }
        return "The \(changed.joined(separator: ", ")) of \(name) cannot change while the VM is saved. "
            + "Start the VM, or discard its saved state with: apus vm save \(name) --discard"
    }

    /// Why the VM cannot get such a snapshot; nil if it can. The limits keep the replicated configuration small.
    public func snapshotProblem(description: String?, hasMemory: Bool, displayName: DisplayName? = nil) -> String? {
        if let text = description?.unicodeScalars, text.count > 500 || text.contains(where: { $0.properties.generalCategory == .control }) {
            return "The description of a snapshot must be one line of at most 500 characters."
        }
        guard description != nil || hasMemory || displayName != nil, snapshots?.count ?? 0 >= 64 else { return nil }
        return "\(name) has 64 snapshots with memory, a description or a display name, which is the limit. Delete one first."
    }

    /// The saved state and the memory of all snapshots. They can share an extent.
    var memoryImages: [MemoryImage] { ([savedState] + (snapshots ?? [:]).values.map(\.memory)).compactMap(\.self) }

    /// An unused key for the extent of a memory image.
    public var nextMemoryExtent: String {
        var number = 1
        while machine.extents["\(MemoryImage.extentPrefix)\(number)"] != nil { number += 1 }
        return "\(MemoryImage.extentPrefix)\(number)"
    }

    /// Whether the VM is saved, and not shut down, when it has to stop for a drain. A paused guest cannot shut down.
    public func isSavedByDrain(of node: ClusterNode) -> Bool {
        guard !machine.definition.hasHostDevices else { return false }
        return node.savesVMs == true || isPaused == true || policy?.departure == .stop && policy?.savesOnDrain == true
    }
}
