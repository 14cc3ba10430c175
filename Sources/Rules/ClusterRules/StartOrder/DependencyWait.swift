import ClusterModel

/// Decides how long an automatic start waits for the VM's dependencies. Times come from a monotonic clock.
public struct DependencyWait: Hashable, Sendable {
    /// No start is delayed longer, however long the chain of dependencies is.
    public static let limit = Duration.seconds(7_200)

    /// What the node does with the VM.
    public enum Decision: Hashable, Sendable {
        /// Keep waiting, and show the note.
        case wait(note: String)
        /// Start the VM, and record a warning for each dependency that is not ready.
        case start(warnings: [String])
    }

    /// When the wait began. Older readiness checks must not be used.
    public let began: Duration
    /// Whether the VM may start. Repeated start attempts neither wait nor warn again.
    public private(set) var isOver = false
    /// When each dependency was last seen waiting for its own dependencies. Its timeout counts from then.
    private var lastWaiting: [VMName: Duration] = [:]

    /// Begins to wait.
    public init(at now: Duration) { began = now }

    /// Evaluates the latest readiness checks. A dependency that is missing from `statuses` counts as not ready.
    public mutating func decide(
        for name: VMName, in state: ClusterState, statuses: [VMName: ReadinessStatus], at now: Duration
    ) -> Decision {
        guard !isOver else { return .start(warnings: []) }
        var notes: [String] = []
        var warnings: [String] = []
        for other in state.machines[name]?.policy?.startAfter ?? [] {
            guard let dependency = state.machines[other], dependency.desired == .running else {
                warnings.append("\(name) starts without its dependency \(other), which is stopped.")
                continue
            }
            let status = statuses[other]
            if status?.state == .ready { continue }
            if status?.state == .waiting { lastWaiting[other] = now }
            let timeout = (dependency.policy ?? MachinePolicy()).readinessTimeout
            let detail = status.map { " " + $0.detail } ?? ""
            if now < min((lastWaiting[other] ?? began) + timeout, began + Self.limit) {
                notes.append("Waiting for \(other).\(detail)")
            } else {
                let seconds = (now - began).components.seconds
                warnings.append("\(name) starts without its dependency \(other), which is not ready after \(seconds) s.\(detail)")
            }
        }
        if let note = notes.first { return .wait(note: "\(note) To start now, run: apus vm start \(name)") }
        isOver = true
        return .start(warnings: warnings)
    }
}
