import ClusterModel

/// Decides when a backend problem and its resolution become events.
public struct BackendAlerts: Sendable {
    /// Longer than the query interval, so that a single reading causes no event.
    private static let confirmationTime = Duration.seconds(15)
    /// A problem that returns within this time causes no second event.
    private static let resolutionTime = Duration.seconds(60)

    private struct Alert {
        var problem: BackendProblem
        var disks: Set<DiskID> = []
        var firstSeen: Duration
        var lastSeen: Duration
        var isRecorded = false
    }
    private var alerts: [String: Alert] = [:]

    /// Creates a value that has seen no problems.
    public init() {}

    /// Adds a sample of all backend volumes, and returns the events that are due.
    public mutating func events(after sample: [DiskID: [BackendProblem]], at now: Duration) -> [EventNote] {
        for (disk, problems) in sample.sorted(by: { $0.key < $1.key }) {
            for problem in problems {
                alerts[problem.message, default: Alert(problem: problem, firstSeen: now, lastSeen: now)].disks.insert(disk)
            }
        }
        var events: [EventNote] = []
        for (message, alert) in alerts.sorted(by: { $0.key < $1.key }) {
            let current = alert.disks.flatMap { sample[$0] ?? [] }
            if current.contains(where: { $0.message == message }) {
                alerts[message]?.lastSeen = now
                guard !alert.isRecorded, now - alert.firstSeen >= Self.confirmationTime else { continue }
                alerts[message]?.isRecorded = true
                let severity: ClusterEvent.Severity = alert.problem.severity == .critical ? .error : .warning
                events.append(EventNote(node: nil, severity: severity, cause: nil, sentence: alert.problem.description))
            } else if !alert.isRecorded || alert.disks.isDisjoint(with: sample.keys) {
                alerts[message] = nil
            } else if current.contains(where: { Self.hides($0.kind, alert.problem.kind) }) {
                alerts[message]?.lastSeen = now
            } else if now - alert.lastSeen >= Self.resolutionTime {
                alerts[message] = nil
                events.append(EventNote(node: nil, severity: .information, cause: nil, sentence: "Resolved: \(message)"))
            }
        }
        return events
    }

    /// A problem is not resolved if it has become worse, or can no longer be observed.
    private static func hides(_ current: BackendProblem.Kind, _ earlier: BackendProblem.Kind) -> Bool {
        switch (current, earlier) {
        case (.unreachable, _), (.full, .nearlyFull), (.inactive, .degraded): true
        case (.noStatistics, .inactive), (.noStatistics, .degraded), (.noStatistics, .nearlyFull): true
        default: false
        }
    }
}
