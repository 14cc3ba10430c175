import ClusterModel
import ClusterRules
import Foundation
import SeededRandom

/// Two clusters that share one VM. The log transitions and ``SiteOwnership`` are the real ones; the nodes are a model.
///
/// Proposals commit late, out of order or never, also after their node has crashed. Claims are late, repeated and reordered.
struct TwoSiteWorld {
    /// Mistakes of a node that the simulation must detect.
    enum Defect: CaseIterable {
        case resumesBeforeCancellation, acquiresBeforeRelease, releasesBeforeFinalCycle, ignoresFailover
    }

    struct Violation: Error { var reason: String }

    struct Site {
        var state: ClusterState
        var proposals: [ReplicationChange] = []
        var claims: [SiteClaim] = []
        var isGuestRunning = false
        /// The number of guest writes on the disk.
        var writes = 0

        var replication: ReplicationState? { state.machine(withID: TwoSiteWorld.vm)?.replication }

        mutating func commit(_ change: ReplicationChange) throws(CommandRejection) {
            try apply(.changeReplication(vm: TwoSiteWorld.vm, change: change), at: StateFixture.place(), to: &state)
        }
    }

    static let vm = StateFixture.uuid(7)
    private(set) var sites: [Site]
    private(set) var completedMoves = 0
    private var random: SeededGenerator
    private var moveCount = 0
    private var hadDisaster = false
    private let allowsDisasters: Bool
    private let defect: Defect?

    init(seed: UInt64, allowsDisasters: Bool, defect: Defect? = nil) throws {
        (random, self.allowsDisasters, self.defect) = (SeededGenerator(seed: seed), allowsDisasters, defect)
        sites = [try Self.site(isReplica: false), try Self.site(isReplica: true)]
    }

    /// A paired cluster with the primary or the replica of the VM `web`.
    static func site(isReplica: Bool) throws -> Site {
        var site = Site(state: try StateFixture.cluster(nodes: 2))
        let peer = PeerSite(id: StateFixture.uuid(99), name: SiteName(unchecked: "peer"), grant: SiteGrant(quotaBytes: 1 << 40))
        (site.state.level, site.state.history, site.state.sites) = (15, [], SiteSettings())
        site.state.sites?.peers[peer.name] = peer
        var machine = StateFixture.machine("web")
        machine.isIncomplete = isReplica
        try apply(.addMachine(machine: machine, owner: StateFixture.id(1), epoch: 1), at: StateFixture.place(), to: &site.state)
        let settings = ReplicationSettings()
        try site.commit(
            isReplica ? .createReplica(site: peer.id, generation: 1, settings: settings) : .configure(site: peer.id, settings: settings))
        site.state.machines[machine.name]?.machine.isIncomplete = false
        return site
    }

    mutating func run(steps: Int) throws(Violation) {
        for _ in 0..<steps {
            step(at: random.below(2))
            try check()
        }
        try heal()
    }

    private mutating func step(at here: Int) {
        guard let local = sites[here].replication, let remote = sites[1 - here].replication else { return }
        switch random.below(12) {
        case 0, 1, 2:
            guard !sites[here].proposals.isEmpty else { return }
            let change = sites[here].proposals.remove(at: random.below(sites[here].proposals.count))
            if random.chance(900) { commit(change, at: here) }
        case 3:
            sites[1 - here].claims = sites[1 - here].claims.suffix(3) + [SiteClaim(vm: Self.vm, local)]
        case 4:
            if let claim = random.pick(sites[here].claims), let change = SiteOwnership.step(local: local, remote: claim) {
                sites[here].proposals.append(change)
            }
        case 5:
            reconcile(at: here)
        case 6:
            if sites[here].isGuestRunning { sites[here].writes += 1 }
        case 7:
            moveCount += 1
            if local.role == .primary, local.move == nil { sites[here].proposals.append(.beginMove(id: StateFixture.uuid(moveCount))) }
        case 8:
            guard let move = local.move, remote.role == .replica, remote.generation <= local.generation else { return }
            sites[here].isGuestRunning = false
            if defect != .releasesBeforeFinalCycle { sites[1 - here].writes = sites[here].writes }
            sites[here].proposals.append(.release(handover: SiteHandover(move: move, point: move, starts: true)))
            if defect == .acquiresBeforeRelease { commit(.acquire(generation: local.generation + 1, starts: true), at: 1 - here) }
        case 9:
            guard let move = local.move else { return }
            sites[here].proposals.append(.cancelMove(id: move))
            if defect == .resumesBeforeCancellation {
                sites[here].isGuestRunning = true
                sites[here].writes += 1
            }
        case 10:
            if random.chance(200) { sites[here].isGuestRunning = false }
        default:
            guard allowsDisasters, random.chance(300) else { return }
            sites[here].proposals.append(local.role == .replica ? .failOver(generation: local.generation) : .failBack)
        }
    }

    private mutating func commit(_ change: ReplicationChange, at here: Int) {
        if case .supersede = change, defect == .ignoresFailover { return }
        // The log rejects outdated proposals, which is part of the protocol.
        do { try sites[here].commit(change) } catch { return }
        if case .failOver = change { hadDisaster = true }
        if case .acquire = change { completedMoves += 1 }
    }

    private mutating func reconcile(at here: Int) {
        guard let local = sites[here].replication, local.move == nil else { return }
        sites[here].isGuestRunning = local.role.mayRun
    }

    private func check() throws(Violation) {
        guard !hadDisaster else { return }
        let primaries = sites.filter { $0.replication?.role == .primary }
        if primaries.count > 1 || sites.allSatisfy(\.isGuestRunning) { throw Violation(reason: "both sites own or run the VM") }
        if let primary = primaries.first, primary.writes != sites.map(\.writes).max() { throw Violation(reason: "a write was lost") }
    }

    /// Without further faults, exactly one site must run the VM.
    private mutating func heal() throws(Violation) {
        for here in [0, 1, 0, 1, 0, 1] {
            while let change = sites[here].proposals.popLast() { commit(change, at: here) }
            if let move = sites[here].replication?.move { commit(.cancelMove(id: move), at: here) }
            guard let local = sites[here].replication, let remote = sites[1 - here].replication else { break }
            if let change = SiteOwnership.step(local: local, remote: SiteClaim(vm: Self.vm, remote)) { commit(change, at: here) }
            reconcile(at: here)
            try check()
        }
        guard sites.count(where: \.isGuestRunning) == 1, sites.allSatisfy({ $0.replication?.handover == nil }) else {
            throw Violation(reason: "the sites did not agree on one owner: \(sites.map(\.replication))")
        }
    }
}
