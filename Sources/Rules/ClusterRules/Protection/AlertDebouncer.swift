import ClusterModel
import Foundation

/// The state of all protections at one moment, as input for ``AlertDebouncer``.
public struct AlertSample: Sendable {
    /// The protections that do not work, each with its cause if the alert does not imply it.
    public var faults: [ProtectionAlert: String?] = [:]
    /// The recorded alerts whose protection is known to work. The state of the other recorded alerts is unknown.
    public var healthy: Set<ProtectionAlert> = []
    /// The recorded alerts whose subject was removed.
    public var obsolete: Set<ProtectionAlert> = []
    /// The VMs that are expected to fail over.
    public var runningVMs: Set<UUID> = []
    /// The labels of the volumes that no node can reach.
    public var unreachableVolumes: Set<String> = []

    /// Creates a sample without faults.
    public init() {}
}

/// Decides when the loss and the return of a protection are recorded (decision 0064).
///
/// The configuration stores the recorded alerts. This value holds only timers, so a new leader starts with an empty one.
public struct AlertDebouncer: Sendable {
    /// A loss is confirmed by three samples, over at least this time.
    private static let confirmationTime = Duration.seconds(8)
    /// An unconfirmed fault is forgotten after this time. Until then the samples of an intermittent fault add up.
    private static let suspicionTime = Duration.seconds(20)
    /// Outages are forgotten after this time without a fault.
    private static let memory = Duration.seconds(1_800)
    /// VMs that start without protection during a known problem share one event in this time.
    private static let newVMInterval = Duration.seconds(600)

    private struct Track {
        var lastFault: Duration
        var suspicion: (since: Duration, samples: Int)?
        var healthySince: Duration?
        /// How often the protection has returned while its alert was recorded.
        var recoveries = 0
        var isNewVM = false

        /// When the alert can be cleared. The delay grows from the third outage on, so that a flapping link keeps its alert.
        var clearsAt: Duration? { healthySince.map { $0 + .seconds(recoveries < 3 ? 8 : 60 << min(recoveries - 3, 4)) } }
    }
    private var tracks: [ProtectionAlert: Track] = [:]
    private var previousVMs: Set<UUID>?
    private var lastLoss: Duration?

    /// Creates a debouncer that has seen no samples.
    public init() {}

    /// Adds a sample, and returns the change to propose. A change that is not committed is returned again.
    ///
    /// - Parameters:
    ///   - recorded: ``ClusterState/protectionAlerts``.
    ///   - now: Monotonic time.
    public mutating func change(after sample: AlertSample, recorded: [ProtectionAlert], at now: Duration) -> ProtectionChange? {
        let recorded = Set(recorded)
        update(with: sample, recorded: recorded, at: now)
        var change = ProtectionChange(obsolete: sample.obsolete.intersection(recorded).sorted())

        let unrecorded = sample.faults.keys.filter { !recorded.contains($0) }
        let defersNewVMs =
            lastLoss.map { now - $0 < Self.newVMInterval } == true && recorded.contains { $0.kind == .failover && sample.faults[$0] != nil }
        // One cause has several effects, which can appear one sample apart. They share the event of the first one.
        if unrecorded.contains(where: { isConfirmed($0, at: now) && !(defersNewVMs && tracks[$0]?.isNewVM == true) }) {
            change.lost = unrecorded.sorted()
            change.reason = change.lost.lazy.compactMap { sample.faults[$0].flatMap(\.self) }.first.map { String($0.prefix(500)) }
            let unreachable = sample.unreachableVolumes.intersection(change.lost.filter { $0.kind == .storage }.compactMap(\.item))
            change.unreachableVolumes = unreachable.isEmpty ? nil : unreachable.sorted()
            lastLoss = now
        }
        let clearing = sample.healthy.intersection(recorded).compactMap { alert in tracks[alert]?.clearsAt.map { (alert, $0) } }
        if clearing.contains(where: { $0.1 <= now }) {
            change.restored = clearing.filter { $0.1 <= now + Self.confirmationTime }.map(\.0).sorted()
        }
        return change == ProtectionChange() ? nil : change
    }

    private func isConfirmed(_ alert: ProtectionAlert, at now: Duration) -> Bool {
        guard let (since, samples) = tracks[alert]?.suspicion else { return false }
        // A node reports a storage fault only after a timeout, so two samples are enough.
        if [.storage, .storagePath].contains(alert.kind) { return samples >= 2 }
        return samples >= 3 && now - since >= Self.confirmationTime
    }

    private mutating func update(with sample: AlertSample, recorded: Set<ProtectionAlert>, at now: Duration) {
        tracks = tracks.filter { now - $1.lastFault < Self.memory }
        for alert in sample.faults.keys {
            var track = tracks[alert] ?? Track(lastFault: now)
            if track.suspicion == nil || now - track.lastFault > Self.suspicionTime {
                track.suspicion = (now, 0)
                track.isNewVM = alert.kind == .failover && alert.vm.flatMap { previousVMs?.contains($0) } == false
            }
            track.suspicion?.samples += 1
            (track.lastFault, track.healthySince) = (now, nil)
            tracks[alert] = track
        }
        for alert in recorded {
            var track = tracks[alert] ?? Track(lastFault: now)
            track.suspicion = nil
            if sample.healthy.contains(alert), track.healthySince == nil {
                (track.healthySince, track.recoveries) = (now, track.recoveries + 1)
            }
            tracks[alert] = track
        }
        previousVMs = sample.runningVMs
    }
}
