import ClusterModel

/// Failovers that end with the start, and starts that move on to another node (decision 0095).
extension ClusterState {
    /// How many failures of a start keep their reason and cause an event.
    private static let detailedFailures = 3

    mutating func changeStart(_ change: StartChange, of name: VMName, epoch: UInt64, at place: CommandPlace) throws(CommandRejection) {
        let vm = try machine(name)
        guard vm.epoch == epoch else { throw .staleEpoch(name, proposed: epoch, current: vm.epoch) }
        switch change {
        case .running, .continued:
            guard let start = vm.pendingStart, start.release == nil else { throw .invalidSetting("No start of \(name) is in progress.") }
            if change == .continued, start.standbyGeneration == nil { throw .invalidSetting("\(name) has no standby to continue from.") }
            if change == .running, start.standbyGeneration != nil {
                recordEvent(.takeoverFailed, .error, node: vm.owner, vm: name, at: place)
            }
            machines[name]?.pendingStart = nil
            machines[name]?.problem = nil
            let hasMoved = start.isFailover || start.source != vm.owner
            let source = hasMoved ? self.name(of: start.source) : nil
            let code: EventCode = change == .continued ? .vmContinued : hasMoved ? .vmFailedOver : .vmRestarted
            if change == .running { recordStart(of: name, at: place) }
            let fields = ["source": source, "sourceFailed": newField(start.isFailover ? "true" : nil)]
            let reason = newField(start.isFailover ? nil : start.failures.last?.reason)
            recordEvent(code, .warning, node: vm.owner, vm: name, with: fields, reason: reason, at: place)
        case .failed(let reason, let release):
            guard vm.desired == .running else { throw .invalidSetting("\(name) is stopped.") }
            var start = vm.pendingStart ?? PendingStart(source: vm.owner, isFailover: false)
            start.failures = start.failures.filter { $0.node != vm.owner } + [PendingStart.Failure(node: vm.owner, reason: reason)]
            for index in start.failures.indices.dropLast(Self.detailedFailures) { start.failures[index].reason = nil }
            if start.standbyGeneration != nil { recordEvent(.takeoverFailed, .error, node: vm.owner, vm: name, reason: reason, at: place) }
            (start.release, start.standbyGeneration) = (release, nil)
            machines[name]?.pendingStart = start
            dropStandby(of: name, .operation, at: place)
        case .reassign(let node, let problem): try reassign(vm, to: node, problem: problem, at: place)
        }
    }

    private mutating func reassign(_ vm: ClusterMachine, to node: NodeID, problem: String?, at place: CommandPlace) throws(CommandRejection)
    {
        guard let start = vm.pendingStart, start.release != nil, vm.epoch < .max else {
            throw .invalidSetting("\(name(of: vm.owner)) has not released \(vm.name).")
        }
        let destination = try member(node)
        guard destination.presence == .up else { throw .nodeIsDown(destination.name, destination.presence) }
        var changed = vm
        (changed.owner, changed.epoch) = (node, vm.epoch + 1)
        changed.pendingStart?.release = nil
        changed.pendingStart?.problem = problem ?? start.problem
        if node != vm.owner {
            // No memory moves with the VM, so a QEMU process that any node still has is outdated, as after a failover.
            changed.arrival = .init(epoch: changed.epoch, cause: .failover, from: vm.owner)
            (changed.problem, changed.drainedFrom, changed.isReturning, changed.lastStandbyDrop) = (nil, nil, false, nil)
        } else if vm.arrival == nil {
            changed.arrival = .init(epoch: vm.epoch, cause: .reconciliation, from: node)
        }
        machines[vm.name] = changed
        guard start.problem == nil else { return }
        if let problem {
            recordEvent(.vmStartBlocked, .error, node: vm.owner, vm: vm.name, reason: problem, at: place)
        } else if start.failures.count <= Self.detailedFailures {
            recordEvent(
                .vmStartFailed, .warning, node: vm.owner, vm: vm.name, with: ["destination": name(of: node)],
                reason: start.failures.last?.reason, at: place)
        }
    }

    /// Records that a VM of a fenced node has a new owner. From level 22 on, the failover of a VM that should run ends with its start.
    ///
    /// - Parameter vm: The VM before the change.
    mutating func recordFailover(of vm: ClusterMachine, to node: NodeID, at place: CommandPlace) {
        var code: EventCode = hasLevel(Self.eventCodeLevel) && vm.desired == .stopped ? .vmReassigned : .vmFailedOver
        if hasLevel(Self.outcomeLevel), vm.desired == .running {
            let starts = vm.machine.definition.onCrash == .restart || vm.savedState != nil
            var start = vm.pendingStart ?? PendingStart(source: vm.owner, isFailover: true)
            (start.isFailover, start.release) = (true, nil)
            machines[vm.name]?.pendingStart = starts ? start : nil
            code = starts ? .vmFailoverStarted : .vmReassigned
        }
        let fields = ["source": name(of: vm.owner), "sourceFailed": newField("true")]
        recordEvent(code, code == .vmFailedOver ? .warning : .information, node: node, vm: vm.name, with: fields, at: place)
    }
}
