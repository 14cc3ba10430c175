import ClusterModel
import ClusterRules
import Testing

@Suite("Ownership across two simulated clusters")
struct TwoSiteStormTests {
    /// One event for each change of role.
    static func events() throws -> [ClusterEvent] {
        var site = try TwoSiteWorld.site(isReplica: true)
        let move = StateFixture.uuid(1)
        let changes: [ReplicationChange] = [
            .failOver(generation: 1), .supersede(generation: 3), .failBack, .acquire(generation: 4, starts: true), .beginMove(id: move),
            .release(handover: SiteHandover(move: move, point: move, starts: true)), .failOver(generation: 5), .disable,
        ]
        for change in changes { try site.commit(change) }
        return try site.state.history + TwoSiteWorld.site(isReplica: false).state.history
    }

    @Test("Planned moves keep one owner and every write, and the sites agree again after failovers", arguments: [false, true])
    func storm(allowsDisasters: Bool) throws {
        var moves = 0
        for seed: UInt64 in 0..<300 {
            var world = try TwoSiteWorld(seed: seed, allowsDisasters: allowsDisasters)
            #expect(throws: Never.self, "seed \(seed)") { try world.run(steps: 600) }
            moves += world.completedMoves
        }
        #expect(moves > 30)
    }

    @Test("The simulation detects a deliberate defect", arguments: TwoSiteWorld.Defect.allCases)
    func detects(defect: TwoSiteWorld.Defect) {
        #expect(throws: TwoSiteWorld.Violation.self) {
            for seed: UInt64 in 0..<300 {
                var world = try TwoSiteWorld(seed: seed, allowsDisasters: defect == .ignoresFailover, defect: defect)
                try world.run(steps: 600)
            }
        }
    }

    @Test("A replica cannot start, also after it was deleted and undeleted")
    func replicaStaysStopped() throws {
        var state = try TwoSiteWorld.site(isReplica: true).state
        let (name, place) = (VMName(unchecked: "web"), StateFixture.place())
        #expect(throws: CommandRejection.self) { try apply(.startMachine(machine: name), at: place, to: &state) }
        try apply(.shelveMachine(machine: name, epoch: 1), at: place, to: &state)
        try apply(.restoreMachine(id: TwoSiteWorld.vm, name: name, owner: StateFixture.id(1)), at: place, to: &state)
        #expect(throws: CommandRejection.self) { try apply(.startMachine(machine: name), at: place, to: &state) }
    }
}
