import ClusterModel
import Validation

/// Whether a disk obeys the commands that decide which node may write: one after the other (SPC-4 5.13, 6.15, 6.16), and as disks change hands.
enum ReservationTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [
        ReservationSeatQuestion.self, ReservationActQuestion.self, ReservationKeepQuestion.self, ReservationStopQuestion.self,
        ReservationLeaveQuestion.self,
    ]
    static let tests = [
        test(StorageCatalogue.register, { parties, _ in .register(parties) }, .register),
        test(StorageCatalogue.reserve, ReservationScript.reserve, .reserve),
        test(StorageCatalogue.conflict, ReservationScript.conflict, .conflict),
        test(StorageCatalogue.preempt, ReservationScript.preempt, .preempt),
        test(StorageCatalogue.preemptAndAbort, ReservationScript.preemptAndAbort, .preemptAndAbort),
        test(StorageCatalogue.clear, ReservationScript.clear, .clear),
        test(StorageCatalogue.arbitration, ReservationScript.arbitration, .arbitration),
        NodeTest(StorageCatalogue.failover, .eachDisk { disk, context in try await failover([disk], context) }),
        NodeTest(
            StorageCatalogue.simultaneousFailover, deadline: .seconds(180),
            .whole { context in try await failover(context.subject.testableDisks, context) }),
    ]

    private static func test(
        _ test: ValidationTest, _ script: @escaping @Sendable ([ReservationParty], StorageObservers) -> ReservationScript,
        _ wording: ScriptJudge.Wording
    ) -> NodeTest {
        NodeTest(
            test,
            .eachDisk { disk, context in
                try await ReservationStage.with([disk], context) { stage in
                    ScriptJudge.judge(try await stage.perform(script(stage.parties, context.observers)), on: stage.disks, wording)
                }
            })
    }

    private static func failover(_ disks: [DiskID], _ context: StepContext) async throws -> TestOutcome {
        try await ReservationStage.with(disks, context) { stage in
            let entries = try await stage.perform(.failover(stage.parties, context.observers))
            return ScriptJudge.judge(entries, on: stage.disks, .failover(of: stage.parties))
        }
    }
}

/// The tests of single commands, and of disks that change hands. Each node plays each part in turn.
extension ReservationScript {
    /// `storage/register`
    static func register(_ parties: [ReservationParty]) -> Self {
        Self([parties.map { Line($0, .register, figure: "Register") }, looks(parties, keys: parties, holder: nil)])
    }

    /// `storage/reserve`
    static func reserve(_ parties: [ReservationParty], _ observers: StorageObservers) -> Self {
        var phases = [parties.map { Line($0, .register) }]
        for party in parties {
            phases.append([Line(party, .reserve, figure: "Reserve")])
            phases.append(looks(observers.including(party, among: parties), keys: parties, holder: party))
            phases.append(observers.of(party, among: parties).map { Line($0, .reserve, .refused(because: "\(party.name) holds it")) })
            phases.append([Line(party, .release)])
        }
        phases.append(looks(parties, keys: parties, holder: nil))
        return Self(phases)
    }

    /// `storage/conflict`
    static func conflict(_ parties: [ReservationParty], _ observers: StorageObservers) -> Self {
        var phases: [[Line]] = []
        for party in parties {
            let strangers = observers.of(party, among: parties)
            phases.append([Line(party, .register)])
            phases.append([Line(party, .reserve)])
            phases.append(strangers.map { Line($0, .write, .refused(because: "it is not registered and \(party.name) holds the disk")) })
            phases.append(strangers.map { Line($0, .read) } + [Line(party, .write)])
            phases.append(strangers.map { Line($0, .register) })
            // Registrants only: whoever is registered writes, the holder or not.
            phases.append(strangers.map { Line($0, .write) })
            phases.append(strangers.map { Line($0, .unregister) })
            phases.append([Line(party, .unregister)])
        }
        phases.append(looks(parties, keys: [], holder: nil))
        return Self(phases)
    }

    /// `storage/preempt`
    static func preempt(_ parties: [ReservationParty], _ observers: StorageObservers) -> Self {
        changingHands(parties, observers, figure: "Preempt") { .preempt(victim: $0.key) }
    }

    /// `storage/preempt-and-abort`
    static func preemptAndAbort(_ parties: [ReservationParty], _ observers: StorageObservers) -> Self {
        changingHands(parties, observers, figure: "Fence") { .fence(victim: $0.key) }
    }

    /// `storage/clear`
    static func clear(_ parties: [ReservationParty], _ observers: StorageObservers) -> Self {
        var phases: [[Line]] = []
        for (index, party) in parties.enumerated() {
            let group = observers.including(party, among: parties)
            phases.append(group.map { Line($0, .register) })
            phases.append([Line(party, .reserve)])
            phases.append([Line(parties[(index + 1) % parties.count], .clear, figure: "Clear")])
            phases.append(looks(group, keys: [], holder: nil))
            phases.append(group.map { Line($0, .write) })
        }
        return Self(phases)
    }

    /// `storage/arbitration`: from a disk that nobody holds, and then each from the one before it.
    static func arbitration(_ parties: [ReservationParty], _ observers: StorageObservers) -> Self {
        var script = Self([parties.map { Line($0, .register) }])
        for party in parties {
            script.phases.append([Line(party, .reserve)])
            script.phases.append(looks(observers.including(party, among: parties), keys: parties, holder: party))
            script.phases.append([Line(party, .release)])
        }
        script.phases += changingHands(parties, observers, figure: "Takeover") { .fence(victim: $0.key) }.phases.dropFirst()
        return script
    }

    /// `storage/failover`, and with all disks at once `storage/simultaneous-failover`.
    static func failover(_ parties: [ReservationParty], _ observers: StorageObservers) -> Self {
        guard let first = parties.first else { return Self([]) }
        var phases = [parties.map { Line($0, .register) }, [Line(first, .reserve)]]
        for (index, owner) in parties.enumerated() {
            let taker = parties[(index + 1) % parties.count]
            let rest = others(owner, parties)
            phases.append([Line(owner, .write)])
            // An owner without a session of its own only falls silent.
            if owner.hasOwnSession { phases.append([Line(owner, .drop)]) }
            phases.append([Line(taker, .fence(victim: owner.key), figure: "Takeover")])
            phases.append(
                [Line(taker, .write)] + looks(observers.of(owner, among: parties).filter { $0 != taker }, keys: rest, holder: taker))
            if owner.hasOwnSession { phases.append([Line(owner, .login)]) }
            phases.append([Line(owner, .write, .refused(because: "\(taker.name) has taken over the disk"))])
            phases.append([Line(owner, .register)])
        }
        return Self(phases)
    }

    /// Each takes the disk from the one before it; the first one in the end from the last.
    private static func changingHands(
        _ parties: [ReservationParty], _ observers: StorageObservers, figure: String, taking act: (ReservationParty) -> ReservationAct
    ) -> Self {
        guard let first = parties.first else { return Self([]) }
        var phases = [parties.map { Line($0, .register) }, [Line(first, .reserve)]]
        for (index, owner) in parties.enumerated() {
            let taker = parties[(index + 1) % parties.count]
            phases.append([Line(taker, act(owner), figure: figure)])
            phases.append([Line(owner, .write, .refused(because: "\(taker.name) has removed its registration")), Line(taker, .write)])
            phases.append(looks(observers.including(owner, among: parties), keys: others(owner, parties), holder: taker))
            phases.append([Line(owner, .register)])
        }
        return Self(phases)
    }

    private static func looks(_ parties: [ReservationParty], keys: [ReservationParty], holder: ReservationParty?) -> [Line] {
        parties.map { Line($0, .look, .state(keys: Set(keys.map(\.key)), holder: holder?.key)) }
    }

    private static func others(_ party: ReservationParty, _ parties: [ReservationParty]) -> [ReservationParty] {
        parties.filter { $0 != party }
    }
}

extension ScriptJudge.Wording {
    static let register = Self(
        passes: { "\($0) registered its key and can read the keys of all nodes." }, clause: "does not accept registrations")
    static let reserve = Self(
        passes: { "\($0) reserved the disk, locked out other nodes, and released it. It always read the correct holder." },
        clause: "cannot be reserved correctly")
    static let conflict = Self(
        passes: {
            "Writes from \($0) were rejected while it was unregistered and another node held the disk. After it registered, it could write."
        },
        clause: "accepts writes from unregistered nodes",
        cure: """
            The array does not enforce reservations on this LUN. Check for a LUN or host group option that ignores them. Do not use \
            the disk for a cluster until this test passes.
            """
    )
    static let preempt = Self(
        passes: { "\($0) preempted the reservation of another node, which could no longer write." },
        clause: "does not preempt reservations correctly")
    static let preemptAndAbort = Self(
        passes: { "\($0) aborted the in-flight commands of another node and took over the disk." },
        clause: "does not abort the in-flight commands of a fenced node",
        cure: "Update the firmware of the array. A cluster cannot use a disk that does not support fencing.")
    static let clear = Self(
        passes: { "After all keys were cleared, \($0) read no keys and could write." }, clause: "keeps keys that were cleared")
    static let arbitration = Self(
        passes: { "\($0) reserved the disk while it was free, and also took it over from another node." },
        clause: "cannot be acquired by every node")
    static let failover = Self(
        passes: { "\($0) took over the disk from a node whose session had dropped. That node could not write after it reconnected." },
        clause: "does not fail over")
    /// Of ``ReservationScript/failover(_:)``.
    static func failover(of parties: [ReservationParty]) -> Self {
        var wording = failover
        if !parties.allSatisfy(\.hasOwnSession) {
            wording.passes = { "\($0) took over the disk from an unresponsive node, which could no longer write." }
        }
        return wording
    }
}
