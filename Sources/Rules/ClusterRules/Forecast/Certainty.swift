/// A truth value that can be unknown. `min` combines requirements, and `max` combines alternatives.
enum Certainty: Comparable {
    case no, unknown, yes

    init(_ fact: Bool?) { self = fact.map { $0 ? .yes : .no } ?? .unknown }
}

/// Whether one step of a failover succeeds.
struct StepForecast {
    var succeeds: Certainty
    /// Why it fails or may fail; empty if there is nothing to explain.
    var reason = ""
}
