import ClusterModel

extension MachinePolicy.Readiness: Described {
    public static var schema: Schema { .text(pattern: "^(agent|port:([0-9./]+:)?[0-9]+|[0-9]+(s|m|min))$") }
}
extension ReadinessStatus.State: Described {}
extension ReadinessStatus: Described {}
extension BestNode: Described {}
extension FailureForecast: Described {}
extension VMForecast.Outcome: Described {}
extension VMForecast.Cause: Described {}
extension VMForecast: Described {}
extension BalancingSettings: Described {}
extension BalancingChange: Described {}
