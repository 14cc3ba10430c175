import ClusterModel

/// Decides which copies of a rehearsal are verified, have failed, or still have time. Times count from the first start.
public struct RehearsalProgress: Sendable {
    private struct Wait {
        var index: Int
        var startedAt: Duration?
    }

    /// The results so far, in start order.
    public private(set) var vms: [RehearsedVM] = []
    private var waits: [VMName: Wait] = [:]

    public init() {}

    /// The copies without a result.
    public var pending: [VMName] { waits.keys.sorted() }

    /// Adds a replica. Unless it already has a problem, the rehearsal waits for its copy.
    public mutating func add(_ vm: RehearsedVM, copy: VMName) {
        if vm.problem == nil { waits[copy] = Wait(index: vms.count) }
        vms.append(vm)
    }

    /// Starts the readiness timeout of a copy, unless it has already started.
    public mutating func started(_ copy: VMName, at now: Duration) {
        if waits[copy]?.startedAt == nil { waits[copy]?.startedAt = now }
    }

    /// Ends the wait for a copy with a problem.
    public mutating func fail(_ copy: VMName, because problem: String) {
        if let wait = waits.removeValue(forKey: copy) { vms[wait.index].problem = problem }
    }

    /// Evaluates a readiness check that requires a response from the guest.
    public mutating func record(_ status: ReadinessStatus, of copy: ClusterMachine, at now: Duration) {
        if copy.desired == .running { started(copy.name, at: now) }
        guard let wait = waits[copy.name] else { return }
        let timeout = (copy.policy ?? MachinePolicy()).readinessTimeout
        if status.state == .ready {
            vms[wait.index].recoverySeconds = Int((now / .seconds(1)).rounded(.up))
            waits[copy.name] = nil
        } else if let startedAt = wait.startedAt, now - startedAt >= timeout {
            fail(copy.name, because: "The guest was not ready after \(timeout.components.seconds) s. \(status.detail)")
        }
    }
}
