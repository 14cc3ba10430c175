import ClusterModel
import ClusterRules
import SeededRandom

/// Starts that fail on some nodes (decision 0095).
extension FailoverWorld {
    var hasFailingStarts: Bool { variant == .failingStarts || variant == .startAfterRelease }

    /// Breaks or repairs the starts of one node.
    mutating func disturbStarts() {
        let node = random.below(nodes.count)
        nodes[node].failsToStart.toggle()
        tell("-- starts on n\(nodes[node].id) \(nodes[node].failsToStart ? "fail" : "work again")")
    }

    /// Returns whether the guest starts. Otherwise, the node may release the VM or revoke an earlier release.
    mutating func attemptStart(of vm: ClusterMachine, on node: Int) -> Bool {
        guard vm.pendingStart?.release == nil else { return false }
        if nodes[node].releasedEpochs[vm.name] == vm.epoch, variant != .startAfterRelease {
            if random.chance(200), let claim = vm.claim(by: nodes[node].id) { propose(claim, by: node) }
            return false
        }
        // Some failures are temporary, so that a start can succeed while a release is on its way.
        guard nodes[node].failsToStart || hasFailingStarts && random.chance(300) else { return true }
        guard !volumes[volume(of: vm.name)].isOutstanding(vm.name, before: vm.epoch + 1), lateCommands.count < 8 else { return false }
        nodes[node].releasedEpochs[vm.name] = vm.epoch
        let failure = StartChange.failed(reason: "QEMU exited.", release: PendingStart.Release(unsettledDisks: []))
        lateCommands.append(.changeStart(machine: vm.name, epoch: vm.epoch, change: failure))
        return false
    }

    /// One of the ``lateCommands`` reaches the log, or is lost if the cluster has no leader.
    mutating func deliverLateCommand() {
        let command = lateCommands.remove(at: random.below(lateCommands.count))
        if let node = nodes.firstIndex(where: { $0.id == leader }) { propose(command, by: node) }
    }
}
