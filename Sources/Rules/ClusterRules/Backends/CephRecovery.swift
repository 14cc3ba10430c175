import ClusterModel
import Foundation

/// What Ceph must still recover before a rolling update can take down another host.
public struct CephRecovery: Hashable, Sendable {
    /// Why the update must wait; nil if Ceph is healthy or not used. It contains no counts.
    public private(set) var obstacle: String?
    /// The number of daemons, placement groups and objects to recover; nil if it is unknown.
    private(set) var backlog: Int? = 0
    private(set) var usesCeph = false

    /// Evaluates the pools of all Ceph volumes.
    public init(in state: ClusterState, readings: [DiskID: BackendReading]) {
        for disk in state.volumes.keys.sorted() {
            guard let image = state.backends?[disk]?.rbd else { continue }
            usesCeph = true
            if case .ceph(let health, _) = readings[disk] {
                add(health, updateStart: state.update?.beganAt.date ?? .distantFuture)
            } else {
                add("Ceph pool \(image.pool) has not reported its state.", count: nil)
            }
        }
    }

    private mutating func add(_ reason: String, count: Int?) {
        guard count != 0 else { return }
        obstacle = obstacle ?? reason
        backlog = backlog.flatMap { sum in count.map { sum + $0 } }
    }

    private mutating func add(_ health: CephHealth, updateStart: Date) {
        // Without noout, Ceph becomes healthy again without an OSD that the update has broken. The next host would lose its OSDs too.
        let osds = health.downOSDs.filter { $0.isIn || $0.since ?? .distantPast >= updateStart }.map { "osd.\($0.id)" }
        add("\(abbreviatedList(osds)) \(osds.count == 1 ? "is" : "are") down.", count: osds.count)
        add("A Ceph monitor is down.", count: health.downMonitors)
        add("The Ceph flag noup would keep restarted OSDs down.", count: health.clusterFlags.contains("noup") ? 1 : 0)
        guard let statistics = health.statistics else { return add("No Ceph manager reports the recovery state.", count: nil) }
        let flags = health.clusterFlags.intersection(["norecover", "nobackfill"]).sorted().map { " The Ceph flag \($0) is set." }
        add(
            "Placement groups are degraded or inactive." + flags.joined(),
            count: statistics.inactiveGroups + statistics.degradedGroups + statistics.degradedObjects)
    }
}

/// Holds the steps of a rolling update until Ceph has recovered. It contains only timers, so a new leader starts with a new gate.
public struct CephUpdateGate: Sendable {
    /// Whether a step may run.
    public enum Decision: Hashable, Sendable {
        case proceed
        case wait(reason: String)
        case stop(reason: String)
    }

    /// With default timeouts, Ceph reports a failed OSD as healthy for about 30 s. A reading is up to 10 s older.
    private static let settlingSeconds = 45
    private static let timeoutMinutes = 30

    private var healthySince: Duration?
    /// When the wait began or last made progress.
    private var progressAt: Duration?
    /// The backlog first grows, because the statistics lag behind a failure.
    private var peakBacklog = 0
    /// The lowest backlog since its peak. Only a new minimum is progress, so a flapping OSD cannot extend the wait forever.
    private var lowestBacklog = 0

    /// Creates a gate that has not observed Ceph yet.
    public init() {}

    /// Call this in every round of the update.
    ///
    /// - Parameter host: The phase of the node's host; nil if it does not respond.
    public mutating func decide(
        _ step: UpdateStep, for node: ClusterNode, host: HostUpdate.Phase?, recovery: CephRecovery, at now: Duration
    ) -> Decision {
        let mayRestartDaemons = host == nil || host == .installing || host == .restarting
        healthySince = mayRestartDaemons || recovery.obstacle != nil ? nil : healthySince ?? now
        let isDisruptive = step == .order(.install) || step == .order(.restart)
        let needsRecovery = isDisruptive || step == .drain || step == .finish && node.service != .active
        let isSettled = healthySince.map { now - $0 >= .seconds(Self.settlingSeconds) } ?? false
        guard recovery.usesCeph, needsRecovery, !isSettled else {
            (progressAt, peakBacklog, lowestBacklog) = (nil, 0, 0)
            if isDisruptive { healthySince = nil }
            return .proceed
        }
        progressAt = progressAt ?? now
        guard let obstacle = recovery.obstacle else { return .wait(reason: "Ceph must stay healthy for \(Self.settlingSeconds) seconds.") }
        if let backlog = recovery.backlog, backlog > 2 * peakBacklog { (peakBacklog, lowestBacklog) = (backlog, backlog) }
        if let backlog = recovery.backlog, backlog < lowestBacklog { (progressAt, lowestBacklog) = (now, backlog) }
        guard let progressAt, now - progressAt > .seconds(60 * Self.timeoutMinutes) else { return .wait(reason: obstacle) }
        return .stop(
            reason: "The recovery of Ceph made no progress for \(Self.timeoutMinutes) minutes. \(obstacle) "
                + "Find the cause with `ceph health detail`, repair it, and run `apus cluster update` again.")
    }
}
