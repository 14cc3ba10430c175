import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

@Suite("Recovery of a planned move")
struct SiteMoveRecoveryTests {
    /// A move that was interrupted while both QEMUs have the stopped guest and the release is in transit.
    private struct World {
        enum Guest { case stopped, running, gone }
        let move = StateFixture.uuid(1)
        var source, destination: TwoSiteWorld.Site
        var (sourceGuest, destinationGuest) = (Guest.stopped, Guest.stopped)
        var reports: [SiteMoveRecovery.PeerState?] = [nil]

        init() throws {
            (source, destination) = try (TwoSiteWorld.site(isReplica: false), TwoSiteWorld.site(isReplica: true))
            try source.commit(.beginMove(id: move))
            source.proposals = [.release(handover: SiteHandover(move: move, point: move, starts: true))]
        }

        mutating func step(using random: inout SeededGenerator) {
            switch Int.random(in: 0..<6, using: &random) {
            // The logs reject proposals that are too late.
            case 0: if let change = source.proposals.randomElement(using: &random) { try? source.commit(change) }
            case 1: if let change = destination.proposals.randomElement(using: &random) { try? destination.commit(change) }
            case 2: reports.append(.init(source.replication))
            case 3 where destination.replication?.role == .primary: source.proposals.append(.follow(generation: 2, role: .replica))
            case 4 where sourceGuest == .stopped:
                switch SiteMoveRecovery.source(move: move, generation: 1, mayHaveReleased: true, isOwner: true, state: source.replication) {
                case .cancel: source.proposals.append(.cancelMove(id: move))
                case .keep: sourceGuest = .running
                case .becomeReplica, .discard: sourceGuest = .gone
                }
            case 5 where destinationGuest == .stopped:
                switch decide(peer: reports[Int.random(in: reports.indices, using: &random)]) {
                case .wait: break
                case .acquire(let handover): destination.proposals.append(.acquire(generation: 2, starts: handover.starts))
                case .resume: destinationGuest = .running
                case .boot, .discard: destinationGuest = .gone
                }
            default: break
            }
        }

        func decide(
            peer: SiteMoveRecovery.PeerState? = nil, hasMemory: Bool = true, isOwner: Bool = true
        ) -> SiteMoveRecovery.DestinationStep {
            SiteMoveRecovery.destination(
                move: move, generation: 1, hasMemory: hasMemory, isOwner: isOwner, state: destination.replication, peer: peer)
        }
    }

    @Test("Exactly one QEMU resumes the guest, in any order of proposals and reports")
    func oneGuest() throws {
        var outcomes: Set<[World.Guest]> = []
        for seed: UInt64 in 0..<200 {
            var (world, random) = (try World(), SeededGenerator(seed: seed))
            for _ in 0..<400 { world.step(using: &random) }
            outcomes.insert([world.sourceGuest, world.destinationGuest])
        }
        #expect(outcomes == [[.running, .gone], [.gone, .running]])
    }

    @Test("The memory is not used after a failover or a change of owner")
    func outdatedMemory() throws {
        var (failedOver, acquired) = try (World(), World())
        try failedOver.destination.commit(.failOver(generation: 1))
        #expect(failedOver.decide() == .discard)
        try acquired.destination.commit(.acquire(generation: 2, starts: true))
        #expect(acquired.decide(isOwner: false) == .discard)
        #expect(acquired.decide(hasMemory: false) == .boot)
    }

    @Test("A temporary replica is deleted only if the other site owns the VM")
    func cleanup() {
        let id = StateFixture.uuid(1)
        var state = ReplicationState(site: id, role: .replica, generation: 2, settings: ReplicationSettings(isTemporary: true))
        let others: [SiteMoveRecovery.PeerState?] = [
            nil, .notOwner, .moving(id: id), .released(handover: .init(move: id, point: id, starts: true)),
        ]
        for peer in others { #expect(SiteMoveRecovery.cleanup(state, peer: peer) == nil) }
        #expect(SiteMoveRecovery.cleanup(state, peer: .owner) == .deleteSource)
        state.generation = 1
        #expect(SiteMoveRecovery.cleanup(state, peer: .owner) == .deleteCopy)
        state.settings.isTemporary = nil
        #expect(SiteMoveRecovery.cleanup(state, peer: .owner) == nil)
    }
}
