import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

@Suite("Starting replicated VMs")
struct SiteStartGateTests {
    private func state(_ role: ReplicationRole, _ generation: Int) -> ReplicationState {
        ReplicationState(site: UUID(), role: role, generation: UInt64(generation), settings: ReplicationSettings())
    }

    @Test("The policy decides while the other site is unreachable")
    func policies() {
        let expected: [UnreachableSitePolicy?: [SiteStartGate.Decision]] = [
            .auto: [.wait, .start], .start: [.start, .start], .wait: [.wait, .wait], nil: [.start, .start],
        ]
        for (policy, decisions) in expected {
            var gate = SiteStartGate(local: state(.primary, 1), policy: policy, claim: nil)
            let afterOutage = gate.decision
            gate.hadContact = true
            #expect([afterOutage, gate.decision] == decisions)
        }
    }

    @Test("No policy or confirmation starts a VM that the other site is known to own", arguments: UInt64(0)..<5)
    func knownOwner(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let roles: [ReplicationRole] = [.primary, .replica, .superseded]
        for _ in 0..<500 {
            let (local, remote) = (state(roles[random.below(3)], random.below(3)), state(roles[random.below(3)], random.below(3)))
            let policy = random.chance(200) ? nil : random.pick(UnreachableSitePolicy.allCases)
            var gate = SiteStartGate(local: local, policy: policy, claim: SiteClaim(vm: UUID(), remote))
            (gate.isReachable, gate.hadContact, gate.isConfirmed) = (random.chance(300), random.chance(500), random.chance(300))
            let isForeign = local.role != .primary || remote.role == .primary && remote.generation > local.generation
            #expect((gate.decision == .deny) == isForeign, "\(gate)")
            if gate.isReachable || gate.isConfirmed { #expect(gate.decision != .wait, "\(gate)") }
        }
    }

    @Test("A failover uses a pinned point only on request, and a clock that is ahead does not hide the data loss")
    func points() throws {
        let now = Date(timeIntervalSince1970: 10_000)
        var points = try ["AB1", "AB2"].map {
            RecoveryPoint(
                id: try #require(UUID(uuidString: $0 + "00000-0000-0000-0000-000000000000")), capturedAt: now - 20.5, receivedAt: now - 9)
        }
        #expect([nil, "ab1", "ab", "c"].map { FailoverPoint.select($0, from: points) } == [points[1], points[0], nil, nil])
        points[1].isPinned = true
        #expect([nil, "ab2"].map { FailoverPoint.select($0, from: points) } == [nil, points[1]])
        points[1].capturedAt = now + 3_600
        #expect(points.map { FailoverPoint.dataLossSeconds(of: $0, at: now) } == [21, 9])
    }
}
