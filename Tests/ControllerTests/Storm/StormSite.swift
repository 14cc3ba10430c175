import ClusterModel
import ClusterRules
import NodeContext
import QEMU
import Synchronization

@testable import Membership

/// Everything that surrounds the node services in a ``ServiceStorm``: hosts, membership, the log, one volume and the guests.
struct StormSite: Sendable {
    struct Host: Sendable {
        enum Service { case running, hung, down }

        var isOn = true
        var isFrozen = false
        var isPartitioned = false
        var reachesSAN = true
        var failsToStart = false
        var service = Service.down
        var gate: QuorumGate?
        /// The configuration as the node last saw it.
        var replica = ClusterState()

        var isRegistered = false
        /// Whether the data path serves the VMs under the current registration.
        var isServed = false
        var heartbeat: StorageHeartbeat?
        var observations: [NodeID: HeartbeatObservation] = [:]
        var areGuestsSuspended = false

        /// The host freezes after its service has made this many calls to the site.
        var callsUntilFreeze: Int?
        var freezesAtLaunch = false
        var frozenCalls: [CheckedContinuation<Void, Never>] = []
        var onFreeze: AsyncStream<Void>.Continuation?

        var isAwake: Bool { isOn && !isFrozen }
        var isReachable: Bool { isAwake && !isPartitioned }
        var canWrite: Bool { isAwake && reachesSAN && isServed }
    }

    struct Guest: Sendable {
        let vm: VMName
        let node: NodeID
        let qemu: MemoryQEMU
        /// The reply to `query-migrate`.
        var transferStatus = "none"
        /// The value of ``MigrationLink/memoryVersion`` that this QEMU's memory has; nil if it has no complete memory.
        var memoryVersion: Int?
    }

    /// How long Corosync takes to form a new membership.
    private static let detectionTime = Duration.seconds(1)

    let clock: SteppedClock
    let defect: ServiceStorm.Defect?
    private(set) var state: ClusterState
    private(set) var hosts: [NodeID: Host]
    /// The partition with quorum; empty if there is none.
    private(set) var ring: [NodeID] = []
    private(set) var leader: NodeID?
    /// Every QEMU that was started, oldest first.
    var guests: [Guest] = []
    var link = MigrationLink()
    private(set) var trace: [String] = []
    private(set) var violation: ServiceStorm.Invariant?
    private var epoch: UInt64 = 0
    private var services: [NodeID] = []
    private var reachable: (nodes: [NodeID], since: Duration) = ([], .zero)

    init(state: ClusterState, clock: SteppedClock, defect: ServiceStorm.Defect?) {
        (self.state, self.clock, self.defect) = (state, clock, defect)
        hosts = state.nodes.mapValues { _ in Host(replica: state) }
    }

    subscript(node: NodeID) -> Host {
        get { hosts[node, default: Host()] }
        set { hosts[node] = newValue }
    }

    mutating func record(_ text: String) { trace.append("\(clock.now / .seconds(1)) s: \(text)") }

    mutating func fail(_ invariant: ServiceStorm.Invariant, _ text: String) {
        record("VIOLATION of \(invariant): \(text)")
        violation = violation ?? invariant
    }

    // MARK: Membership and log

    func isInRing(_ node: NodeID) -> Bool { self[node].isReachable && ring.contains(node) }
    func hasQuorum(_ node: NodeID) -> Bool { isInRing(node) && self[node].service == .running }

    mutating func updateMembership() {
        let nodes = hosts.filter(\.value.isReachable).keys.sorted()
        if nodes != reachable.nodes { reachable = (nodes, clock.now) }
        let newRing = clock.now - reachable.since < Self.detectionTime ? ring : nodes.count * 2 > hosts.count ? nodes : []
        let newServices = newRing.filter { self[$0].service == .running }
        if newRing != ring || newServices != services {
            (ring, services) = (newRing, newServices)
            epoch += 1
            leader = services.isEmpty ? nil : services[Int(epoch) % services.count]
            record("epoch \(epoch): nodes \(ring), leader \(leader?.description ?? "none")")
        }
        for node in ring where hasQuorum(node) {
            self[node].replica = state
            if state.nodes[node]?.presence != .up { _ = submit(.nodeUp(node: node), by: node) }
            if node == leader { for command in state.absences(ring: ring, newcomers: []) { _ = submit(command, by: node) } }
        }
    }

    mutating func submit(_ command: ClusterCommand, by node: NodeID) -> OrderOutcome {
        guard hasQuorum(node) else { return .notTaken("No quorum.") }
        let place = CommandPlace(index: state.appliedIndex + 1, time: clock.wallTime, proposer: node)
        let lastEventID = state.lastEventID
        do { try apply(command, at: place, to: &state) } catch { return .rejected("\(error)") }
        for event in state.history where event.id > lastEventID && event.code == EventCode.vmFailedOver.rawValue {
            let hasStarted = guests.contains { $0.vm == event.machine && $0.node == event.node && $0.qemu.resumeCount > 0 }
            if !hasStarted { fail(.trueEvents, "no guest has started: \(event.sentence)") }
        }
        state.appliedIndex += 1
        for member in ring where hasQuorum(member) { self[member].replica = state }
        record("n\(node) commits \(command)")
        return .applied
    }

    func view(of node: NodeID) -> ClusterMember.View {
        var view = ClusterMember.View()
        view.state = self[node].replica
        view.standing.hasQuorum = hasQuorum(node)
        view.standing.isRingDecided = hasQuorum(node) || !ring.contains(node)
        if hasQuorum(node), let leader { view.standing.log.phase = .open(epoch: epoch, leader: leader, behind: false) }
        return view
    }

    // MARK: Storage heartbeats

    mutating func exchangeHeartbeats() {
        let now = clock.now
        for (node, host) in hosts where host.canWrite {
            self[node].heartbeat = StorageHeartbeat(incarnation: 1, counter: UInt64(now / HeartbeatTiming.interval), condition: .running)
        }
        for (reader, host) in hosts where host.isAwake && host.reachesSAN && host.service == .running {
            for (node, writer) in hosts where node != reader {
                let first = HeartbeatObservation(writer.heartbeat, readAt: now, completedAt: now)
                self[reader].observations[node, default: first].update(writer.heartbeat, readAt: now, completedAt: now)
            }
        }
    }

    // MARK: Guests

    func isExecuting(_ guest: Guest) -> Bool { guest.qemu.isRunning && self[guest.node].isAwake && !self[guest.node].areGuestsSuspended }
    func executing(_ vm: VMName) -> [NodeID] { guests.filter { $0.vm == vm && isExecuting($0) }.map(\.node) }

    /// A paused or frozen guest counts as a writer, because its QEMU can have pending requests. The source of a completed transfer has
    /// released its disks.
    mutating func checkSingleWriter() {
        for (vm, instances) in Dictionary(
            grouping: guests.filter { $0.qemu.resumeCount > 0 && $0.qemu.runState != "postmigrate" }, by: \.vm)
        {
            for old in instances.dropLast() where self[old.node].isRegistered && !old.qemu.process.hasEnded {
                fail(.singleWriter, "an outdated instance of \(vm) on n\(old.node) can write to the volume")
            }
        }
    }
}

/// The ``StormSite`` that the test and all node services share.
final class SharedSite: Sendable {
    private let site: Mutex<StormSite>
    /// nil if the storm has no migrations.
    let network: ClusterNetwork?

    init(_ site: StormSite, network: ClusterNetwork?) {
        self.site = Mutex(site)
        self.network = network
    }

    var current: StormSite { site.withLock { $0 } }

    func update<Value: Sendable>(_ body: (inout StormSite) -> Value) -> Value { site.withLock { body(&$0) } }
}
