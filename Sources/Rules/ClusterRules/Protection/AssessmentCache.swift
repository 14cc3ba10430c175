import ClusterModel
public import Foundation

/// Keeps a ``ProtectionAssessment`` until its input changes.
public struct AssessmentCache: Sendable {
    /// Collections that share their storage compare in constant time.
    private struct Input: Equatable {
        var state: ClusterState
        var forecast: ClusterForecast
        var conditions: [NodeID: NodeCondition?]
        var replicas: [UUID: ProtectionStatus]
        /// Backups become overdue as time passes.
        var minute: Int64?
    }
    private var forecasts = ForecastCache()
    private var last: (input: Input, assessment: ProtectionAssessment)?

    /// Creates an empty cache.
    public init() {}

    /// Returns the assessment and the forecast that it is based on.
    ///
    /// - Parameter facts: The facts of the nodes that respond.
    public mutating func assess(
        _ state: ClusterState, facts: [NodeID: NodeFacts], replicas: [UUID: ProtectionStatus], at now: WallTime
    ) -> (assessment: ProtectionAssessment, forecast: ClusterForecast) {
        let facts = facts.filter { state.nodes[$0.key]?.presence == .up }
        let input = Input(
            state: state, forecast: forecasts.forecast(of: state, facts: facts, at: now), conditions: facts.mapValues(\.condition),
            replicas: replicas, minute: state.backups == nil ? nil : now.rawValue / 60_000)
        let assessment =
            last.flatMap { $0.input == input ? $0.assessment : nil }
            ?? ProtectionAssessment(of: state, forecast: input.forecast, conditions: input.conditions, replicas: replicas, at: now)
        last = (input, assessment)
        return (assessment, input.forecast)
    }
}
