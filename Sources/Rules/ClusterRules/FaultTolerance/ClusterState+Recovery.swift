import ClusterModel

/// Whether the guests of fault-tolerant VMs would continue or reboot.
extension ClusterState {
    /// Classifies the forecast for a VM; nil unless the VM should run with fault tolerance, now or after its next start.
    ///
    /// - Parameter forecast: nil if the node of the VM is down.
    public func recovery(of vm: ClusterMachine, _ forecast: VMForecast?) -> RecoveryStatus? {
        guard vm.startDefinition.isFaultTolerant == true, vm.desired == .running else { return nil }
        let failover = failoverProtection(of: vm, forecast)
        guard failover.state == .protected else { return RecoveryStatus(.unknown, reason: failover.reason) }
        guard let standby = vm.checkpointStandby else { return RecoveryStatus(.reboots, reason: reasonForMissingStandby(of: vm)) }
        let node = name(of: standby.node)
        if standby.state == .copying { return RecoveryStatus(.reboots, reason: "The standby on \(node) is not synchronized yet.") }
        if failover.destination?.rawValue != node {
            return RecoveryStatus(.reboots, reason: "\(node) has the standby, but does not meet the start requirements of the VM.")
        }
        return forecast?.keepsMemory == true
            ? RecoveryStatus(.continues) : RecoveryStatus(.unknown, reason: "\(node) has not confirmed that it has a checkpoint.")
    }

    /// What the configuration knows about a fault-tolerant VM without a standby.
    public func reasonForMissingStandby(of vm: ClusterMachine) -> String {
        guard vm.machine.definition.isFaultTolerant == true else { return "Fault tolerance takes effect at the next start of the VM." }
        if let problem = faultToleranceProblem(of: vm) { return problem }
        guard let drop = vm.lastStandbyDrop else { return "The VM has no standby yet." }
        let location = drop.node == vm.owner ? "" : " on \(name(of: drop.node))"
        return "The standby\(location) was dropped because \(drop.reason.clause)." + (drop.detail.map { " \($0)" } ?? "")
    }

    /// One problem for all fault-tolerant VMs that would not continue. A VM that would not fail over at all has its own problem.
    func faultToleranceProblems(of protections: [VMProtection]) -> [ProtectionProblem] {
        let affected = protections.filter { $0.recovery != nil && $0.recovery?.outcome != .continues && $0.failover.state == .protected }
        return Dictionary(grouping: affected) { $0.recovery?.outcome == .reboots }.map { reboots, vms in
            let names = vms.map(\.name).sorted()
            let reason = vms.count == 1 ? vms.first?.recovery?.reason : nil
            return ProtectionProblem(
                .faultTolerance, reboots ? .warning : .unknown,
                "A node failure \(reboots ? "would" : "might") reboot \(VMSelection(names: names)) despite fault tolerance."
                    + (reason.map { " \($0)" } ?? ""),
                remedy: "Check the standby with `apus vm show NAME`.", machines: names)
        }
    }
}
