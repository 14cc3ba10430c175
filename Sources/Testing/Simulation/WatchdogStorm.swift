import ClusterModel
import ClusterRules
import SeededRandom

/// Goal: when the leader counts a node as reset by its watchdog, the host is off.
///
/// Method: a node is cut off from its ring, and the real ``QuorumLease`` and ``ClusterNode/resetByWatchdog(after:)`` decide. The feeder
/// stalls between any two steps or is killed, Corosync stops and then reports its old quorum, and the device's clock is slow. A seed
/// repeats this with new hosts until its steps are used.
public struct WatchdogStorm {
    /// A deliberate flaw, which the storm must detect.
    public enum Defect: CaseIterable, Sendable {
        case noFeedGuard, noHolder, singleProbe, shortWaitForEarlierRelease
    }

    private enum FeederStep {
        case probe
        case record(start: Duration, succeeded: Bool)
        case write(deadline: Duration)
        case killed
    }

    /// One host, from its boot until its fence.
    private struct Host {
        var node: ClusterNode
        /// False for a node of an earlier release, which has no quorum lease, no guard and no holder.
        var isPrecise: Bool
        /// The real timeout of the device.
        var timeout: Duration
        var cutAt: Duration
        var lostAt: Duration
        var requestAt: Duration
        var losesStorageAt: Duration
        var now = Duration.zero
        var fedAt = Duration.zero
        var storageLease = Duration.zero
        var quorumLease = QuorumLease()
        var feeder = FeederStep.probe
        var feederResumesAt = Duration.zero
        var corosyncResumesAt = Duration.zero
        /// How long Corosync must still run after the cut until it has formed its own ring.
        var staleQuorum = Duration.seconds(2)
        var holdsToken = true

        var isOn: Bool { now < fedAt + timeout }
    }

    private static let step = Duration.milliseconds(100)
    private let defect: Defect?
    private let isTraced: Bool
    private var random: SeededGenerator

    /// The violations and the trace.
    public private(set) var outcome: StormOutcome
    /// The number of completed fences.
    public private(set) var fenceCount = 0

    /// Runs one seed.
    public init(seed: UInt64, steps: Int, defect: Defect? = nil, isTraced: Bool = false) {
        self.defect = defect
        self.isTraced = isTraced
        random = SeededGenerator(seed: seed)
        outcome = StormOutcome(seed: seed, violations: [], log: [])
        var host = boot()
        for _ in 0..<steps where outcome.violations.isEmpty {
            host.now += Self.step
            if host.isOn { run(&host) }
            let absence = host.now - max(host.lostAt, host.requestAt)
            guard case .proven = host.node.resetByWatchdog(after: absence) else { continue }
            if host.isOn { outcome.violations.append("the host was on when its fence completed: \(host)") }
            if isTraced { outcome.log.append("fenced at \(host.now), last fed at \(host.fedAt), precise: \(host.isPrecise)") }
            fenceCount += 1
            host = boot()
        }
    }

    private mutating func duration(upTo limit: Duration) -> Duration { Self.step * random.below(Int(limit / Self.step) + 1) }

    private mutating func boot() -> Host {
        let (seconds, isPrecise) = (10 + random.below(6), random.chance(750))
        guard let id = NodeID(rawValue: 1) else { preconditionFailure("1 is a valid node ID") }
        var node = ClusterNode(
            id: id, name: NodeName(unchecked: "n1"), addresses: NodeAddresses(rings: [], migration: ""), presence: .lost,
            joinedAt: WallTime(milliseconds: 0),
            certificate: CertificateFacts(serial: "", fingerprint: "", notAfter: WallTime(milliseconds: 0)))
        node.watchdogSeconds = seconds
        node.isWatchdogPrecise = isPrecise || defect == .shortWaitForEarlierRelease
        let cutAt = .seconds(2) + duration(upTo: .seconds(2))
        let lostAt = cutAt + .seconds(2)
        // An isolated node is fenced much later than its loss.
        let requestAt = lostAt + (random.chance(700) ? .zero : duration(upTo: .seconds(20)))
        return Host(
            node: node, isPrecise: isPrecise, timeout: .seconds(seconds) * (100 + random.below(11)) / 100, cutAt: cutAt,
            lostAt: lostAt, requestAt: requestAt, losesStorageAt: random.chance(500) ? cutAt : requestAt)
    }

    private mutating func run(_ host: inout Host) {
        if host.now < host.losesStorageAt { host.storageLease = host.now + HeartbeatTiming.lease }
        if host.now > host.cutAt, host.now >= host.corosyncResumesAt { host.staleQuorum -= Self.step }
        // The wait for an earlier release covers only one late feed, so such a node gets only stalls of its feeder.
        if host.isPrecise {
            if host.now == host.cutAt, random.chance(500) { host.corosyncResumesAt = host.now + duration(upTo: host.timeout) }
            if random.chance(3) {
                if case .killed = host.feeder { return }
                host.feeder = .killed
                if defect == .noHolder { host.fedAt = host.now }
            }
        }
        if host.now >= host.feederResumesAt { advanceFeeder(of: &host) }
    }

    private mutating func advanceFeeder(of host: inout Host) {
        switch host.feeder {
        case .probe: host.feeder = .record(start: host.now, succeeded: probe(&host))
        case .record(let start, let succeeded):
            host.quorumLease.recordProbe(startedAt: start, succeeded: succeeded)
            let trustsOneProbe = !host.isPrecise || defect == .singleProbe
            let quorumEnd = trustsOneProbe ? (succeeded ? start + HeartbeatTiming.lease : nil) : host.quorumLease.end
            let deadline = max(quorumEnd ?? .zero, host.storageLease)
            host.feeder = host.now < deadline ? .write(deadline: deadline) : .probe
        case .write(let deadline):
            if host.now < deadline || !host.isPrecise || defect == .noFeedGuard { host.fedAt = host.now }
            host.feeder = .probe
        case .killed: return
        }
        guard random.chance(30) else { return }
        // The worst stall ends just before the watchdog expires.
        host.feederResumesAt = random.chance(500) ? host.fedAt + host.timeout - Self.step : host.now + duration(upTo: host.timeout)
    }

    private func probe(_ host: inout Host) -> Bool {
        guard host.now > host.cutAt else { return true }
        guard host.now >= host.corosyncResumesAt, host.staleQuorum > .zero else { return false }
        defer { host.holdsToken = false }
        return host.holdsToken || !host.isPrecise
    }
}
