import ClusterModel
import Foundation
import NodeContext
import SeededRandom
import Testing

@testable import VMRuntime

/// Injects faults into a cluster of real VM controllers, cluster followers and failover coordinators (decision 0051).
///
/// Simulated time advances only when all services are idle, so the load of the test host does not affect the result.
final class ServiceStorm {
    enum Invariant: Error {
        /// No outdated instance of a VM can write to its disks.
        case singleWriter
        /// Two instances of a guest never execute at once.
        case singleGuest
        /// A guest is not interrupted while its host runs and reaches the volume, and a stopped VM is not started.
        case noHarm
        /// A healthy majority restarts the VMs of failed hosts, and all VMs run after the repair.
        case recovery
        /// The event log reports a failover only after the guest has started.
        case trueEvents
        /// A guest resumes only on its owner, and only with the newest memory.
        case currentMemory
        /// A migration keeps the guest's memory, unless its only copy was killed, and ends on the node that its record names.
        case migrationResult
        /// A migration leaves no QEMU, controller or state file on another node, and the next migration succeeds.
        case noRemains
    }

    /// A deliberate defect, which shows that the storm detects violations.
    enum Defect: Sendable { case fenceKeepsRegistration, noWaitAfterFence, noGuardWithoutService, heartbeatsIgnored, fenceAlwaysFails }

    let site: SharedSite
    private let clock = SteppedClock()
    /// A memory file system, because the services sync their state files.
    private let directory = "/dev/shm/apus-storm-\(UUID().uuidString.prefix(8))"
    private(set) var nodes: [StormNode] = []
    var random: SeededGenerator
    private var faulty: Set<NodeID> = []
    /// The guests that must keep running.
    private var protected: [StormSite.Guest] = []
    private var stopped: VMName?

    /// Runs `body` on a cluster that has one running VM on each of n1, n2 and n3.
    ///
    /// - Parameter network: Connects the services for migrations. The cluster then has only the VM on n1.
    /// - Returns: The final state, with the trace and the first violation.
    static func run(
        nodes: UInt16 = 3, seed: UInt64 = 0, defect: Defect? = nil, network: ClusterNetwork? = nil,
        _ body: (ServiceStorm) async throws -> Void
    ) async throws -> StormSite {
        let storm = try await ServiceStorm((1...nodes).map(TestNode.init), seed: seed, defect: defect, network: network)
        do {
            try await storm.repair()
            try await body(storm)
        } catch { if !(error is Invariant) { Issue.record(error, "\(storm.site.current.trace.joined(separator: "\n"))") } }
        let result = storm.site.current
        for node in storm.nodes { try await node.inject(.powerLoss) }
        for guest in storm.site.current.guests { try await guest.qemu.destroy() }
        storm.site.update { $0.guests = [] }
        try FileManager.default.removeItem(atPath: storm.directory)
        return result
    }

    private init(_ members: [TestNode], seed: UInt64, defect: Defect?, network: ClusterNetwork?) async throws {
        let log = try await MemoryLog(clock: TestClock(), members: members)
        for owner in network == nil ? [n1, n2, n3] : [n1] { try await log.addMachine(VMName(unchecked: "vm\(owner.id)"), on: owner) }
        var state = await log.state
        state.appliedIndex = await log.index
        site = SharedSite(StormSite(state: state, clock: clock, defect: defect), network: network)
        random = SeededGenerator(seed: seed)
        nodes = members.map { StormNode($0, site: site, directory: "\(directory)/\($0.name)") }
        for node in nodes { try await node.repair() }
    }

    // MARK: Faults

    /// Injects up to four different faults, and repairs them.
    func runRandomOutage() async throws {
        if random.chance(250), let vm = random.pick(site.current.state.machines.keys.sorted()) {
            try await controller(of: vm).stop(force: true)
            protected.removeAll { $0.vm == vm }
            stopped = vm
        }
        let faults: [StormNode.Fault] = [
            .powerLoss, .partition, .sanLoss, .serviceCrash, .serviceHang, .qemuCrash, .freezeAtLaunch, .startFailure, .startFailure,
            .freeze(afterCalls: 1 + random.below(30)), .freeze(afterCalls: 1 + random.below(30)),
        ]
        var target = nodes[random.below(nodes.count)].node
        for fault in faults.shuffled(using: &random).prefix(1 + random.below(4)) {
            try await inject(fault, on: target)
            try await wait(steps: random.below(14))
            if random.chance(250) { try await inject(.fenceRequest, on: target) }
            if random.chance(500) { target = nodes[random.below(nodes.count)].node }
        }
        try await wait(steps: random.below(20))
        try await repair()
    }

    func inject(_ fault: StormNode.Fault, on target: TestNode) async throws {
        site.update { $0.record("FAULT on \(target.name): \(fault)") }
        faulty.insert(target.id)
        if !fault.isHarmless { protected.removeAll { $0.node == target.id } }
        try await nodes.first { $0.node == target }?.inject(fault)
    }

    /// Repairs one node, and leaves the other faults in place.
    func repair(_ target: TestNode) async throws {
        site.update { $0.record("REPAIR of \(target.name)") }
        faulty.remove(target.id)
        try await nodes.first { $0.node == target }?.repair()
    }

    /// Waits for a failover if one is due. Then repairs the nodes one at a time, and waits until the cluster has recovered.
    func repair() async throws {
        if faulty.count * 2 < nodes.count, faulty.allSatisfy({ !site.current[$0].isAwake }) { try await awaitRecovery() }
        for node in nodes.shuffled(using: &random) where faulty.remove(node.node.id) != nil {
            site.update { $0.record("REPAIR of \(node.node.name)") }
            try await node.repair()
            try await wait(steps: 1 + random.below(8))
        }
        try await awaitRecovery()
        if let vm = stopped {
            // The owner follows the log only after it has seen its own change there.
            try await wait(steps: 4)
            stopped = nil
            let owner = try #require(site.current.state.machines[vm]?.owner)
            try await StormPorts(id: owner, site: site).want(.running, of: vm, requestedBy: nil)
            try await awaitRecovery()
        }
        // Outages that are hours apart do not reach the limits for crashes and node failures.
        clock.advance(by: .seconds(10_000))
        try await wait(steps: 1)
        // A migration interrupts its guest.
        if site.network == nil { protected = site.current.guests.filter(site.current.isExecuting) }
    }

    private func controller(of vm: VMName) throws -> any ManagedVM {
        let owner = nodes.first { $0.node.id == site.current.state.machines[vm]?.owner }
        return try #require(owner?.service?.tools.roster[vm])
    }

    // MARK: Time and invariants

    /// Advances the cluster in steps of 250 ms.
    ///
    /// - Throws: The first ``Invariant`` that is violated.
    func wait(steps: Int) async throws {
        for _ in 0..<steps {
            try Task.checkCancellation()
            clock.advance(by: HeartbeatTiming.interval)
            site.update { site in
                site.updateMembership()
                site.exchangeHeartbeats()
            }
            for node in nodes { try await node.step() }
            site.update(checkSafety)
            if let violation = site.current.violation { throw violation }
        }
    }

    private func checkSafety(_ site: inout StormSite) {
        site.checkSingleWriter()
        for vm in site.state.machines.keys {
            let hosts = site.executing(vm)
            if hosts.count > 1 { site.fail(.singleGuest, "\(vm) runs on nodes \(hosts)") }
            if vm == stopped, !hosts.isEmpty { site.fail(.noHarm, "\(vm) was stopped, but runs on nodes \(hosts)") }
        }
        for guest in protected where !site.isExecuting(guest) || !site[guest.node].canWrite {
            site.fail(.noHarm, "\(guest.vm) on n\(guest.node) was interrupted")
        }
    }

    /// Waits until every VM runs on its owner, and the log says so.
    func awaitRecovery(within timeout: Duration = .seconds(20)) async throws {
        let deadline = clock.now + timeout
        while let problem = recoveryProblem(site.current) {
            if clock.now >= deadline { site.update { $0.fail(.recovery, problem) } }
            try await wait(steps: 1)
        }
    }

    private func recoveryProblem(_ site: StormSite) -> String? {
        for (id, host) in site.hosts where !faulty.contains(id) {
            guard site.hasQuorum(id), host.canWrite, host.gate?.mayStart == true else { return "n\(id) has not rejoined the cluster" }
        }
        return site.state.machines.values.first { $0.name != stopped && (site.executing($0.name) != [$0.owner] || $0.pendingStart != nil) }
            .map { "\($0.name) does not run on its owner n\($0.owner), or its start is still pending" }
    }
}
