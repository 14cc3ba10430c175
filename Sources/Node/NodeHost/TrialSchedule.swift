import ClusterModel

/// Decides when ``HostProbe`` runs the trial of each facility, and keeps the results.
struct TrialSchedule {
    private struct Trial {
        var fault: NodeFault?
        var next: ContinuousClock.Instant
    }

    /// A node that has just started has VMs to start.
    private static let initialDelay = Duration.seconds(60)
    private static let interval = Duration.seconds(300)
    private static let retryInterval = Duration.seconds(10)

    private var revision: String?
    private var firstTrial: ContinuousClock.Instant?
    private var trials: [HostFacility: Trial] = [:]

    /// Begins the initial delay.
    mutating func start(revision: String?, at now: ContinuousClock.Instant) {
        (self.revision, firstTrial) = (revision, now + Self.initialDelay)
    }

    /// The facilities whose trials are due. The results of facilities that are no longer needed are discarded.
    ///
    /// - Parameter current: The revision of the installed QEMU. A new one makes all trials due.
    mutating func due(among needed: Set<HostFacility>, revision current: String?, at now: ContinuousClock.Instant) -> Set<HostFacility> {
        if let current, current != revision {
            (revision, firstTrial) = (current, now)
            for facility in trials.keys { trials[facility]?.next = now }
        }
        trials = trials.filter { needed.contains($0.key) }
        guard let firstTrial else { return [] }
        return needed.filter { now >= trials[$0]?.next ?? firstTrial }
    }

    mutating func record(_ fault: NodeFault?, of facility: HostFacility, at now: ContinuousClock.Instant) {
        trials[facility] = Trial(fault: fault, next: now + (fault == nil ? Self.interval : Self.retryInterval))
    }

    func fault(of facility: HostFacility) -> NodeFault? { trials[facility]?.fault }
}
