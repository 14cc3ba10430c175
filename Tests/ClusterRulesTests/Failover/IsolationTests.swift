import ClusterModel
import ClusterRules
import SeededRandom
import Testing

/// Goal: a lost node is fenced only when that helps its VMs, and its guests have stopped before their successors start.
@Suite("Isolated nodes")
struct IsolationTests {
    private static let three = StateFixture.id(3)
    private static let web = VMName(unchecked: "web")

    /// A leader that reads the heartbeat of node 3 four times a second.
    private struct Leader {
        var state: ClusterState
        var now = Duration.zero
        var observation = HeartbeatObservation(nil, readAt: .zero, completedAt: .zero)
        var assessment: LostNodeAssessment
        var hasNetworkElsewhere = false
        private var counter: UInt64 = 0

        init(limit: Int? = nil, loss: ClusterCommand = .nodeDown(node: three, presence: .lost, reason: "")) throws {
            state = try IsolationTests.cluster()
            var settings = ResilienceSettings()
            settings.isolationLimitSeconds = limit
            try apply(.setResilience(settings: settings), at: StateFixture.place(4), to: &state)
            try apply(loss, at: CommandPlace(index: 5, time: WallTime(milliseconds: 0)), to: &state)
            assessment = LostNodeAssessment(loss: 5, at: .zero)
        }

        /// - Parameter condition: nil while the heartbeat stands still.
        /// - Returns: The first reason to fence; time stops there.
        mutating func watch(_ seconds: Double, _ condition: StorageHeartbeat.Condition?) throws -> LostNodeAssessment.FenceReason? {
            let end = now + .seconds(seconds)
            while now < end {
                now += HeartbeatTiming.interval
                counter += 1
                let heartbeat = condition.map { StorageHeartbeat(incarnation: 1, counter: counter, condition: $0) }
                observation.update(heartbeat ?? observation.heartbeat, readAt: now, completedAt: now)
                var facts = LostNodeAssessment.Facts(observations: [observation])
                facts.hasNetworkElsewhere = hasNetworkElsewhere
                let node = try #require(state.nodes[three])
                let verdict = assessment.verdict(
                    on: node, facts, in: state, at: now, wallTime: WallTime(milliseconds: Int64(now / .milliseconds(1))))
                if let isIsolated = verdict.isIsolated {
                    try apply(.setIsolated(node: three, loss: 5, isIsolated: isIsolated), at: StateFixture.place(6), to: &state)
                }
                if let reason = verdict.fence { return reason }
            }
            return nil
        }
    }

    private static func cluster(level: Int = ClusterState.isolationLevel) throws -> ClusterState {
        try StateFixture.cluster(level: level, runningWebOn: three)
    }

    @Test("A node whose heartbeat advances is isolated, and is not fenced until an administrator requests it")
    func isolated() throws {
        var leader = try Leader()
        #expect(try leader.watch(600, .running) == nil)
        #expect(leader.state.nodes[Self.three]?.state == .isolated)
        #expect(leader.state.history.count { $0.kind == .nodeIsolated } == 1)
        #expect(leader.state.nodeWarnings(at: WallTime(milliseconds: 0)).first?.contains("apus node fence node3") == true)
        try apply(.requestFence(node: Self.three), at: StateFixture.place(7), to: &leader.state)
        #expect(try leader.watch(1, .running) == .requested)
    }

    @Test("A stopped heartbeat ends in a fence, later for a node that was isolated")
    func stopped() throws {
        var leader = try Leader()
        #expect(try leader.watch(60, nil) == .heartbeatStopped && leader.now == .milliseconds(2_250))
        leader = try Leader()
        #expect(try leader.watch(5, .running) == nil)
        #expect(try leader.watch(60, nil) == .heartbeatStopped && leader.now == .seconds(15))
        #expect(leader.state.nodes[Self.three]?.state == .down)
    }

    @Test("Time in which the leader could not read does not count against the node")
    func arrayStalls() throws {
        var leader = try Leader()
        leader.now += .seconds(60)
        #expect(try leader.watch(1, nil) == nil)
        #expect(try leader.watch(60, .running) == nil)
    }

    @Test("A failover that helps the VMs waits until that has been so for a while")
    func helpful() throws {
        var leader = try Leader()
        #expect(try leader.watch(60, .networkLost) == nil, "no other node has the network")
        leader.hasNetworkElsewhere = true
        #expect(try leader.watch(10, .networkLost) == nil && leader.watch(1, .running) == nil)
        #expect(try leader.watch(14, .networkLost) == nil && leader.watch(2, .networkLost) == .networkLost)
        leader = try Leader()
        #expect(try leader.watch(14, .idle) == nil && leader.watch(2, .idle) == .noRunningVMs)
        leader = try Leader()
        try apply(.stopMachine(machine: Self.web), at: StateFixture.place(7), to: &leader.state)
        #expect(try leader.watch(60, .idle) == nil, "no VM waits for it")
    }

    @Test("An isolation limit fences a live node", arguments: [0, 30])
    func limit(seconds: Int) throws {
        var leader = try Leader(limit: seconds)
        #expect(try leader.watch(60, .running) == .limitReached && leader.now == max(.seconds(seconds), HeartbeatTiming.interval))
    }

    @Test("After quorum was lost everywhere, a late node is not fenced for 30 s")
    func late() throws {
        let ring = [StateFixture.id(1), StateFixture.id(2)]
        #expect(try Self.cluster().absences(ring: ring, newcomers: [], hadLostQuorum: true) == [.nodeLate(node: Self.three)])
        var leader = try Leader(loss: .nodeLate(node: Self.three))
        #expect(try leader.watch(60, nil) == .heartbeatStopped && leader.now == .seconds(30))
    }

    @Test("Only an outage of some length counts as a loss of quorum", arguments: [(200, false), (1_400, true)])
    func outage(milliseconds: Int, counts: Bool) {
        var outage = QuorumOutage()
        outage.note(hasQuorum: false, at: .seconds(5), minimum: .seconds(1))
        outage.note(hasQuorum: true, at: .seconds(5) + .milliseconds(milliseconds), minimum: .seconds(1))
        #expect(outage.hasJustEnded == counts)
        outage.settle()
        #expect(!outage.hasJustEnded)
    }

    @Test("Failures count towards quarantine, and isolations do not", arguments: [false, true])
    func quarantine(isIsolated: Bool) throws {
        var state = try Self.cluster()
        for index in UInt64(10)..<13 {
            let commands: [ClusterCommand] = [
                .nodeDown(node: Self.three, presence: .lost, reason: ""),
                .setIsolated(node: Self.three, loss: index, isIsolated: isIsolated),
                .nodeDown(node: Self.three, presence: .fenced, reason: "", loss: index), .nodeUp(node: Self.three),
            ]
            for command in commands { try apply(command, at: StateFixture.place(index), to: &state) }
        }
        #expect(state.nodes[Self.three]?.state == (isIsolated ? .up : .quarantined))
    }

    @Test("After the heartbeat timeout was lowered, failover waits for the value that the node may still use")
    func loweredTimeout() throws {
        var state = try Self.cluster(level: ClusterState.protectionLevel)
        var settings = ResilienceSettings()
        for milliseconds in [30_000, 20_000, 5_000] {
            settings.heartbeatTimeoutMilliseconds = milliseconds
            try apply(.setResilience(settings: settings), at: StateFixture.place(4), to: &state)
        }
        func leaseEnd(announcing seconds: Int) -> Duration {
            let heartbeat = StorageHeartbeat(incarnation: 1, counter: 1, condition: .running, timeout: .seconds(seconds))
            return HeartbeatObservation.leaseEnd(fencedAt: .zero, [.init(heartbeat, readAt: .zero, completedAt: .zero)], in: state)
        }
        #expect(leaseEnd(announcing: 20) == .seconds(20))
        #expect(leaseEnd(announcing: 3) == .seconds(5))
        #expect(HeartbeatObservation.leaseEnd(fencedAt: .zero, [nil], in: state) == .seconds(30))
        settings.heartbeatTimeoutMilliseconds = 2_199
        #expect(throws: CommandRejection.self) { try apply(.setResilience(settings: settings), at: StateFixture.place(5), to: &state) }
    }

    @Test("While a peer lease is valid, a grantor blocks every quorum without its holder", arguments: UInt64(0)..<50)
    func peerLease(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let state = try StateFixture.cluster(nodes: 5)
        let ids = state.nodes.keys.sorted()
        let table = VoteTable(
            nodes: Dictionary(uniqueKeysWithValues: ids.map { ($0, random.chance(800) ? 1 : 0) }), witness: random.below(2))
        var leases = ids.map { _ in PeerLease() }
        var now = Duration.zero
        for _ in 0..<100 {
            let (peer, requestedAt) = (random.below(ids.count), now)
            now += .milliseconds(random.below(300))
            if leases[peer].grant(to: ids[0], ring: ids, in: state, at: now) { leases[0].renew(by: ids[peer], requestedAt: requestedAt) }
            if random.chance(100) { leases[peer] = PeerLease(restartedAt: now) }
            now += .milliseconds(random.below(500))
            let others = Array(ids.dropFirst())
            let free = ids.indices.dropFirst().filter { !leases[$0].blocks(ring: others, in: state, at: now) }.map { ids[$0] }
            let isValid = leases[0].end(tables: [table]).map { now < $0 } ?? false
            #expect(!isValid || !table.isMajority(free, withWitness: true))
        }
    }

    @Test("Paused VMs are stopped only if an administrator has set a limit, or below the level")
    func pauseLimit() throws {
        #expect(try Self.cluster(level: 9).pauseLimitSeconds == 60)
        var state = try Self.cluster()
        #expect(state.pauseLimitSeconds == nil)
        try apply(.setQuorumOptions(isDynamic: true, secondsUntilStop: 90), at: StateFixture.place(4), to: &state)
        #expect(state.pauseLimitSeconds == 90)
        var settings = ResilienceSettings()
        settings.stopsPausedVMs = false
        try apply(.setResilience(settings: settings), at: StateFixture.place(5), to: &state)
        #expect(state.pauseLimitSeconds == nil)
        // A node that has not applied the previous change yet must not revert it.
        var other = ResilienceSettings()
        other.isolationLimitSeconds = 240
        try apply(.setResilience(settings: other), at: StateFixture.place(6), to: &state)
        #expect(state.pauseLimitSeconds == nil && state.isolationLimitSeconds == 240)
        try apply(.setResilience(settings: ResilienceSettings(), removesIsolationLimit: true), at: StateFixture.place(6), to: &state)
        #expect(state.pauseLimitSeconds == nil && state.isolationLimitSeconds == nil)
        settings.tokenMilliseconds = 999
        #expect(throws: CommandRejection.self) { try apply(.setResilience(settings: settings), at: StateFixture.place(6), to: &state) }
    }

    @Test("Every node has a heartbeat volume once there is a VM")
    func volumes() throws {
        var state = try Self.cluster()
        #expect(state.heartbeatVolumes == state.nodes.mapValues { _ in [StateFixture.dataDisk] })
        state.machines = [:]
        #expect(state.heartbeatVolumes.isEmpty)
    }

    @Test("The migration network becomes a link only if it is a separate network")
    func migrationLink() throws {
        #expect(try !Self.cluster(level: 9).hasMigrationLink)
        var state = try Self.cluster()
        #expect(state.hasMigrationLink)
        state.nodes[Self.three]?.addresses.migration = "10.0.1.3"
        #expect(!state.hasMigrationLink)
    }

    /// Reads take any time and may fail. The writer's last heartbeat is sent before the fence.
    @Test("The leader never expects a lease to end before it does", arguments: UInt64(0)..<200)
    func leaseEnd(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        func delay(upTo limit: Int) -> Duration { .milliseconds(Int.random(in: 1...limit, using: &random)) }
        let sent = (0..<Int.random(in: 1...20, using: &random)).map { Duration.milliseconds(250 * $0) }
        let lastSent = sent.last ?? .zero
        let fencedAt = lastSent + delay(upTo: 3_000)
        var observation: HeartbeatObservation?
        var now = Duration.zero
        let end = fencedAt + delay(upTo: 1_000) - .milliseconds(500)
        while now < end {
            let (seenAt, completedAt) = (now, now + delay(upTo: 600))
            let heartbeat = StorageHeartbeat(incarnation: 1, counter: UInt64(sent.count { $0 < seenAt }), condition: .running)
            observation = observation ?? HeartbeatObservation(heartbeat, readAt: now, completedAt: completedAt)
            observation?.update(heartbeat, readAt: now, completedAt: completedAt)
            now = completedAt + delay(upTo: 1_500)
        }
        #expect(HeartbeatObservation.leaseEnd(fencedAt: fencedAt, [observation], in: ClusterState()) > lastSent + HeartbeatTiming.lease)
    }
}
