import ClusterModel

/// The memory that a VM needs to start (decision 0125).
extension ClusterMachine {
    /// The smallest size that the next start can assign: that of the saved state, the measured one, or the maximum.
    public var startupMiB: Int { startupMiB(of: startDefinition) }

    /// The free memory that placement requires for the next start.
    public var startMemoryMiB: Int { startDefinition.requiredMemoryMiB(assignedMiB: startupMiB) }

    /// The VM as the placement of a migration must count it. A running guest can need more than its startup size.
    ///
    /// - Parameter memory: What the owner reports; nil counts the maximum.
    public func migrating(with memory: DynamicMemoryStatus?) -> ClusterMachine {
        var vm = self
        vm.balloon = memory.map { BalloonRecord(memoryMiB: machine.definition.memoryMiB, startupMiB: $0.migrationMiB) }
        return vm
    }

    /// The memory that placement counts for the current definition. Apply ``starting`` first to include pending changes.
    var neededMemory: Int {
        guard desired == .running else { return 0 }
        guard machine.definition.hasDynamicMemory else { return machine.definition.requiredMemoryMiB(assignedMiB: nil) }
        return machine.definition.requiredMemoryMiB(assignedMiB: startupMiB(of: machine.definition))
    }

    /// What the node commits in addition to ``neededMemory``. For a VM with its full size, that is the overhead of QEMU.
    var uncountedMemory: Int {
        guard desired == .running else { return 0 }
        return machine.definition.committedMiB(assignedMiB: startupMiB(of: machine.definition)) - neededMemory
    }

    private func startupMiB(of definition: VMDefinition) -> Int {
        let measured = balloon?.memoryMiB == definition.memoryMiB ? balloon?.startupMiB : nil
        return definition.clampedMemory((savedState == nil ? measured : savedState?.assignedMiB) ?? definition.memoryMiB)
    }
}

extension ClusterState {
    /// Stores or removes the ``BalloonRecord`` of a VM.
    mutating func recordBalloon(_ report: BalloonReport, of name: VMName, epoch: UInt64, at place: CommandPlace) throws(CommandRejection) {
        let vm = try machine(name)
        guard vm.epoch == epoch else { throw .staleEpoch(name, proposed: epoch, current: vm.epoch) }
        let definition = vm.machine.definition
        guard definition.hasDynamicMemory else { throw .invalidSetting("\(name) does not use dynamic memory.") }
        switch report {
        case .verified(let measured):
            let previous = vm.balloon?.memoryMiB == definition.memoryMiB ? vm.balloon : nil
            let startupMiB = min(max(measured ?? previous?.startupMiB ?? definition.memoryMiB, 0), definition.memoryMiB)
            machines[name]?.balloon = BalloonRecord(memoryMiB: definition.memoryMiB, startupMiB: startupMiB)
            guard previous == nil else { return }
            recordEvent(
                .balloonVerified, node: vm.owner, vm: name, with: ["startupMiB": "\(definition.clampedMemory(startupMiB))"], at: place)
        case .failed(let reason):
            machines[name]?.balloon = nil
            recordEvent(.balloonFailed, .warning, node: vm.owner, vm: name, reason: reason, at: place)
        }
    }
}
