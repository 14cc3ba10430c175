import ClusterModel

extension ProtectionVerdict: Described {}
extension ProtectionProblem.Kind: Described {}
extension ProtectionProblem: Described {}
extension Acknowledgment: Described {}
extension VMProtection: Described {}
extension ProtectionStatus.State: Described {}
extension ProtectionStatus: Described {}
extension FailureImpact: Described {}
extension ProtectionReport: Described {}
extension RecoveryStatus.Outcome: Described {}
extension RecoveryStatus: Described {}
extension FaultToleranceStatus.State: Described {}
extension FaultToleranceStatus: Described {}
