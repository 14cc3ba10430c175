import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Membership
import NodeContext
import NodeStorage
import QEMU
import TestSupport
import VMProcess

@testable import Failover
@testable import VMRuntime

/// The connection of one node service to the ``StormSite``.
struct StormPorts: Sendable {
    let id: NodeID
    let site: SharedSite

    /// Performs a call of the service. The host can freeze before the reply arrives, and the service then acts on an outdated reply.
    private func call<Value: Sendable>(_ body: (inout StormSite) -> Value) async -> Value {
        var reply: Value?
        while true {
            if let reply { return reply }
            await withCheckedContinuation { (caller: CheckedContinuation<Void, Never>) in
                let watcher = site.update { site -> AsyncStream<Void>.Continuation? in
                    if !site[id].isFrozen {
                        reply = .some(body(&site))
                        site[id].callsUntilFreeze? -= 1
                        guard site[id].callsUntilFreeze == 0 else {
                            caller.resume()
                            return nil
                        }
                        site[id].isFrozen = true
                        site.record("n\(id) freezes")
                    }
                    site[id].frozenCalls.append(caller)
                    return site[id].onFreeze
                }
                watcher?.finish()
            }
        }
    }
}

// MARK: VM controllers

extension StormPorts: MemoryRuntime {
    var nodeID: NodeID? { id }
    var view: ClusterMember.View? { get async { await call { $0.view(of: id) } } }

    func order(_ command: ClusterCommand) async -> OrderOutcome { await call { $0.submit(command, by: id) } }

    func want(_ desired: DesiredState, of machine: VMName, requestedBy: String?) async throws {
        let outcome = await order(desired == .running ? .startMachine(machine: machine) : .stopMachine(machine: machine))
        guard outcome == .applied else { throw APIError(.refused, "\(outcome)") }
    }

    func read(_ machine: VirtualMachine) async throws -> OwnershipRecord {
        try record(of: machine, in: await call { $0.hasQuorum(id) && $0[id].reachesSAN ? $0.state : nil })
    }

    private func record(of machine: VirtualMachine, in state: ClusterState?) throws -> OwnershipRecord {
        guard let inLog = state?.machines[machine.name], let owner = state?.nodes[inLog.owner] else {
            throw APIError(.unreachable, "The owner of \(machine.name) is not known.")
        }
        return OwnershipRecord(vmID: machine.definition.id, owner: owner.name, epoch: inLog.epoch)
    }

    func findRecord(of machine: VirtualMachine) async throws -> OwnershipRecord? { try await read(machine) }

    func start(_ launch: Launch, origins: @Sendable (MachineUser) async throws -> [String: String]) async throws -> MachineProcess {
        guard await call({ $0[id].canWrite }) else { throw MemoryQEMU.Failure(reason: "The disks are not available.") }
        guard !site.current[id].failsToStart else {
            throw MemoryQEMU.Failure(reason: "QEMU exited after \(site.current.clock.now.components.seconds) s without a bridge.")
        }
        let qemu = try await MemoryQEMU(machine: launch.machine.definition.id, in: launch.folder) { [site] command, qemu in
            site.network == nil ? nil : site.update { $0.execute(command, in: qemu) }
        }
        if launch.isIncoming { qemu.runState = "inmigrate" }
        await call { site in
            site.guests.append(StormSite.Guest(vm: launch.machine.name, node: id, qemu: qemu))
            site.record("n\(id) launches \(launch.machine.name)")
            if site[id].freezesAtLaunch { site[id].callsUntilFreeze = 1 }
        }
        return qemu.process
    }

    func cleanUp(after machine: VirtualMachine, in folder: MachineFolder) {}
    func quiesce(_ extents: [Extent]) async -> Bool { await call { $0[id].canWrite } }
}

// MARK: Migrations

extension StormPorts {
    func readToLeave(_ machine: VirtualMachine) async throws -> OwnershipRecord {
        try record(of: machine, in: await call { $0.hasQuorum(id) ? $0.state : nil })
    }

    func read(_ machine: VirtualMachine, orderedUnder epoch: UInt64) async throws -> OwnershipRecord {
        let timeout = APIError(.unreachable, "The log has not reached epoch \(epoch).")
        try await poll(within: .seconds(2), every: .milliseconds(10), else: timeout) { try await read(machine).epoch >= epoch }
        return try await read(machine)
    }

    func acceptSwitchover(of machine: VirtualMachine, at epoch: UInt64) async throws -> OwnershipRecord? {
        let record = try await read(machine, orderedUnder: epoch)
        return record.owner == TestNode(id.rawValue).name && record.epoch == epoch ? record : nil
    }

    func handOver(_ machine: VirtualMachine, to successor: OwnershipRecord) async -> OwnershipWrite {
        await call { site in
            guard let owner = site.state.node(named: successor.owner)?.id, site.ring.contains(owner) else {
                return .notWritten("\(successor.owner) is no longer online.")
            }
            let change = OwnerChange(
                machine: machine.name, from: id, to: owner, epoch: successor.epoch, cause: owner == id ? .reconciliation : .migration)
            let outcome = site.submit(.changeOwner(change: change), by: id)
            return outcome == .applied ? .written : .notWritten("\(outcome).")
        }
    }

    func outrank(_ current: OwnershipRecord, with record: OwnershipRecord, of machine: VirtualMachine) async throws -> OwnershipRecord {
        var next = record
        next.epoch = try await readToLeave(machine).epoch + 1
        guard await handOver(machine, to: next) == .written else { throw APIError(.unreachable, "The owner was not changed.") }
        return next
    }
}

// MARK: Cluster follower

extension StormPorts: VolumeRegistration {
    func register(after clearing: @Sendable () async throws -> Set<UUID>) async throws {
        guard await call({ mayUseVolume($0) && !$0[id].isRegistered }) else { return }
        _ = try await clearing()
        await call { site in
            guard mayUseVolume(site) else { return }
            site[id].isRegistered = true
            site.checkSingleWriter()
        }
    }

    func serve(after clearing: @Sendable () async throws -> Set<UUID>) async throws {
        guard await call({ mayUseVolume($0) && !$0[id].isServed }) else { return }
        _ = try await clearing()
        await call { $0[id].isServed = $0[id].isRegistered }
    }

    private func mayUseVolume(_ site: StormSite) -> Bool { site.hasQuorum(id) && site[id].reachesSAN }
}

// MARK: Failover coordinator

extension StormPorts: LeaderLog {
    var ring: [NodeID] { site.current.ring }

    func stateToLead() async -> ClusterState? { await call { $0.leader == id && $0.hasQuorum(id) ? $0.state : nil } }
    func submit(_ command: ClusterCommand) async -> OrderOutcome { await order(command) }
}

extension StormPorts: FailoverOnlyNodes {
    func facts(of node: NodeName) async throws(APIError) -> NodeFacts {
        let site = await call { $0 }
        let peer = try peer(node, in: site)
        let count = site.state.machines(ownedBy: peer).count
        var facts = NodeFacts.sample(
            node, acceleration: .tcg, totalMiB: 8_192, freeMiB: 8_192 - 512 * count, disks: site[peer].reachesSAN ? [volume] : [],
            machinesRunning: count)
        facts.isCompared = site[peer].gate?.mayStart ?? true
        return facts
    }

    func fence(_ order: FenceOrder, through node: NodeName) async throws(APIError) -> String {
        let peer = try peer(node, in: site.current)
        guard await call({ Self.preempt(order, by: peer, in: &$0) }) else { throw APIError(.failed, "PREEMPT failed.") }
        return "The registration was removed."
    }

    private func peer(_ name: NodeName, in site: StormSite) throws(APIError) -> NodeID {
        guard let peer = site.state.node(named: name)?.id, site.hasQuorum(peer), site[id].isReachable else {
            throw APIError(.unreachable, "\(name) does not respond.")
        }
        return peer
    }
}

extension StormPorts: FencingDevices {
    func removeRegistration(_ order: FenceOrder) async throws -> String {
        guard isConnected(to: volume) else { throw NoWayToVolumes("n\(id) cannot access the volume.") }
        return try await fence(order, through: TestNode(id.rawValue).name)
    }

    private static func preempt(_ order: FenceOrder, by node: NodeID, in site: inout StormSite) -> Bool {
        guard site.defect != .fenceAlwaysFails, site.hasQuorum(node), site[node].canWrite, let victim = site.state.nodes[order.node],
            victim.lossIndex == order.loss, (victim.presence == .up) == order.isUp
        else { return false }
        if site.defect != .fenceKeepsRegistration { (site[victim.id].isRegistered, site[victim.id].isServed) = (false, false) }
        site.record("n\(node) preempts n\(victim.id)")
        return true
    }

    func reserveVolumes() -> [String: String] { [:] }
    func isConnected(to disk: DiskID) -> Bool { site.current[id].reachesSAN }
    func powerOff(_ device: FenceDevice) throws { throw unsupported }
}

extension StormPorts: StorageHeartbeats {
    func run() {}
    func volumes(of node: NodeID, in state: ClusterState) -> [DiskID] { site.current.defect == .heartbeatsIgnored ? [] : [volume] }
    func observations(of node: NodeID, on disks: [DiskID]) -> [HeartbeatObservation?] {
        disks.map { _ in site.current[id].observations[node] }
    }

    func awaitLeaseEnd(of node: NodeID, in state: ClusterState) async throws {
        let clock = site.current.clock
        let remaining = HeartbeatObservation.leaseEnd(fencedAt: clock.now, observations(of: node, on: [volume]), in: state) - clock.now
        guard remaining > .zero, site.current.defect != .noWaitAfterFence else { return }
        guard await clock.sleep(for: remaining) else { throw CancellationError() }
    }

    func requestReset(of node: NodeID, loss: UInt64, in state: ClusterState) throws -> Bool { throw unsupported }
}
