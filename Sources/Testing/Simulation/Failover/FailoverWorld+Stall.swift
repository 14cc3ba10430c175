import ClusterModel
import ClusterRules
import MachineRules
import SeededRandom

/// Storage stalls, peer leases and changes to the heartbeat timeout.
extension FailoverWorld {
    /// Whether Corosync delivers messages. It delivers none on any node while a member of the ring is missing.
    var isRingIntact: Bool { nodes.allSatisfy { $0.isHeard || !ring.contains($0.id) } }

    /// Follows `PeerLeaseRenewal`.
    mutating func renewPeerLease(_ node: Int) {
        guard variant != .withoutPeerLease, case .undecided = nodes[node].standing.phase, hasAPI(node),
            let end = storageLeaseEnd(node), end - clock < PeerLease.duration
        else { return }
        let id = nodes[node].id
        for peer in nodes.indices where hasAPI(peer) {
            let (grantor, view) = (nodes[peer].id, nodes[peer].view)
            // A node outside the last ring still knows an older one.
            let known = corosyncRing.contains(grantor) ? corosyncRing : nodes.map(\.id)
            guard peer == node || nodes[peer].heartbeat.peerLease.grant(to: id, ring: known, in: view, at: clock) else { continue }
            nodes[node].heartbeat.peerLease.renew(by: grantor, requestedAt: clock)
        }
    }

    private func hasAPI(_ node: Int) -> Bool {
        nodes[node].isAwake && !nodes[node].isServiceHung && (!nodes[node].isCut || nodes[node].heartbeat.isCorosyncHung)
    }

    func isBlockedByPeerLease(_ next: [NodeID]) -> Bool {
        variant != .peerLeaseIgnored
            && nodes.contains { next.contains($0.id) && $0.heartbeat.peerLease.blocks(ring: next, in: state, at: clock) }
    }

    mutating func disturbLeases() {
        switch random.below(3) {
        case 0:
            stallEnd = clock + .milliseconds(random.below(6_000))
            tell("-- the array stalls until \(stallEnd)")
        case 1: hangCorosync(random.below(nodes.count))
        default: setHeartbeatTimeout(milliseconds: random.chance(600) ? 2_200 : 8_000)
        }
    }

    fileprivate mutating func hangCorosync(_ node: Int) {
        (nodes[node].isCut, nodes[node].heartbeat.isCorosyncHung) = (true, true)
        tell("-- Corosync of n\(nodes[node].id) hangs")
    }

    fileprivate mutating func setHeartbeatTimeout(milliseconds: Int) {
        var settings = ResilienceSettings()
        settings.heartbeatTimeoutMilliseconds = milliseconds
        if let node = nodes.firstIndex(where: { $0.id == leader }) { propose(.setResilience(settings: settings), by: node) }
    }

    /// - Parameter spared: The nodes whose guests must not be interrupted.
    fileprivate mutating func run(for duration: Duration, sparing spared: [Int] = []) {
        let end = clock + duration
        while clock < end, violation == nil {
            step()
            for node in spared where !nodes[node].paused.isEmpty || !nodes[node].suspended.isEmpty {
                fail("n\(nodes[node].id) has paused a guest in the majority")
            }
        }
    }

    fileprivate mutating func run(until goal: String, _ isReached: (Self) -> Bool) {
        for _ in 0..<300 where !isReached(self) { run(for: .seconds(1)) }
        if !isReached(self) { fail("timed out waiting until \(goal): \(summary)") }
    }
}

/// Combinations of faults that a random storm rarely times right. Each strikes a healthy cluster, and the victim's VMs must fail over.
public enum StallScenario: CaseIterable, Sendable {
    /// The array stalls while a node loses power. No other node may pause a guest.
    case powerCut
    /// A node loses its volumes while its Corosync hangs, so that only its peer lease keeps its guests running.
    case hungCorosync
    /// The heartbeat timeout is lowered while a node is cut off, and the node is then fenced.
    case loweredTimeout

    /// - Returns: The violated invariant; nil if there is none.
    public func run(seed: UInt64, variant: FailoverStorm.Variant = .current) throws -> String? {
        var world = try FailoverWorld(seed: seed, variant: variant)
        world.run(until: "all VMs run") { $0.isHealthy }
        if self == .loweredTimeout { world.setHeartbeatTimeout(milliseconds: 20_000) }
        world.run(for: .seconds(5))
        guard let victim = world.nodes.firstIndex(where: { !$0.guests.isEmpty }) else { return "no VM runs" }
        let id = world.nodes[victim].id
        switch self {
        case .powerCut:
            world.stallEnd = world.clock + .seconds(5)
            world.run(for: .milliseconds(world.random.below(1_200)))
            world.nodes[victim].losePower()
            world.ringFormsAt = world.clock + .milliseconds(2_400)
            world.run(for: .seconds(8), sparing: world.nodes.indices.filter { $0 != victim })
        case .hungCorosync:
            world.hangCorosync(victim)
            world.nodes[victim].isOffSAN = true
            world.ringFormsAt = world.clock + .milliseconds(2_400)
            world.run(until: "Corosync has a new ring") { !$0.corosyncRing.contains(id) }
            if !world.ring.contains(id), world.nodes[victim].guests.keys.contains(where: world.nodes[victim].runs) {
                world.fail("a ring has opened while n\(id) runs guests under its peer lease")
            }
        case .loweredTimeout:
            world.nodes[victim].isCut = true
            world.run(until: "the node is lost") { $0.state.nodes[id]?.presence != .up }
            world.setHeartbeatTimeout(milliseconds: 2_200)
            world.nodes[victim].isOffSAN = true
        }
        world.run(until: "the VMs have failed over") { world in
            world.state.machines.keys.allSatisfy { vm in world.nodes.contains { $0.id != id && $0.runs(vm) } }
        }
        return world.violation
    }
}
