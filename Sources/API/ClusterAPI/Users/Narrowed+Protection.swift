import ClusterModel

extension ProtectionReport: Narrowed {
    /// The visible VMs, and a verdict about them alone.
    public func narrowed(to sight: MachineSight) -> ProtectionReport? {
        let visible = machines.filter { sight.sees($0.name) }.map { vm in
            var vm = vm
            for part in [\VMProtection.failover, \.backup, \.replica] { vm[keyPath: part].reason = sight.text(vm[keyPath: part].reason) }
            return vm
        }
        let own = problems.compactMap { problem -> ProtectionProblem? in
            let names = problem.machines.filter { sight.sees($0) }
            guard !names.isEmpty else { return problem.kind == .quorum && problem.severity == .critical ? problem : nil }
            let (vms, condition) = (VMSelection(names: names), problem.severity == .unknown ? "is unknown" : "does not work")
            let message =
                switch problem.kind {
                case .vm: "\(vms) \(names.count == 1 ? "has a fault" : "have faults")."
                case .storage: "The storage of \(vms) \(condition)."
                default: "The \(problem.kind.rawValue) protection of \(vms) \(condition)."
                }
            return ProtectionProblem(
                problem.kind, problem.severity, message,
                remedy: "Contact a cluster administrator.", machines: names)
        }
        return ProtectionReport(problems: own, machines: visible)
    }
}
