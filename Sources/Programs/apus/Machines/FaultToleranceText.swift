import ClusterModel

/// Formats the fault tolerance of a VM.
enum FaultToleranceText {
    /// The rows of `apus vm show`. A row without a value is omitted.
    static func rows(of status: VMStatus) -> [(String, String?)] {
        guard status.machine.definition.isFaultTolerant == true else { return [] }
        return [
            ("Fault tolerance", status.faultTolerance.map(summary) ?? "enabled"), ("  Problem", status.faultTolerance?.problem),
            ("  Last checkpoint", status.faultTolerance.flatMap(checkpoint)),
        ]
    }

    /// What a failure of the VM's node would do to the guest.
    static func recovery(_ status: RecoveryStatus) -> String { status.outcome.rawValue + (status.reason.map { ". \($0)" } ?? "") }

    private static func summary(_ status: FaultToleranceStatus) -> String {
        let node = status.standby?.rawValue ?? "another node"
        return switch status.state {
        case .starting: "building a standby"
        case .copying: "copying the memory to the standby on \(node)"
        case .synchronized: "synchronized with the standby on \(node)"
        case .unprotected: "no standby"
        }
    }

    private static func checkpoint(_ status: FaultToleranceStatus) -> String? {
        guard let interval = status.intervalMilliseconds, let pause = status.pauseMilliseconds, let size = status.checkpointBytes else {
            return nil
        }
        return "\(Units.bytes(size)) after \(Units.milliseconds(interval)), guest paused for \(Units.milliseconds(pause))"
    }
}
