import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Heartbeat
import NodeContext
import NodeHost
import NodeStorage
import VMMigration

@testable import Failover
@testable import VMProcess
@testable import VMRuntime

/// One run of a node service, with the real VM service, VM controllers, cluster follower and failover coordinator.
///
/// The coordinator runs its own loops. The follower's rounds use sockets and processes, so each step waits until they have ended.
final class StormService {
    let machines: MachineService
    /// Whether the service has determined its quorum state, and so pauses guests itself.
    private(set) var followsQuorum = false

    private let ports: StormPorts
    private let executor = SteppedExecutor()
    private let changes = Inbox<Void>(keepsLast: true)
    private let coordinator: Task<Void, Never>
    /// The rounds that a frozen host has not finished.
    private var rounds: Task<Void, Never>?
    private var appliedIndex: UInt64 = 0
    private var stepCount = 0

    init(_ node: TestNode, site: SharedSite, directory: String) throws {
        let (ports, clock) = (StormPorts(id: node.id, site: site), site.current.clock)
        let tools = try ports.tools(of: node, in: directory, clock: clock, connections: site.network?.connections(of: ports) ?? [:])
        try tools.heartbeat.assign(
            HeartbeatAssignment(cluster: UUID(), node: node.id, volumes: [], lastLoss: 0, allowsIsolation: true, hasWatchdog: false))
        let environment = tools.environment
        let volumes = VolumeAccess(
            context: .absent(on: environment.configuration), storage: tools.storage,
            watchdog: WatchdogProcess(nil, runtime: directory + "/run", logger: silentLogger), logger: silentLogger)
        self.ports = ports
        machines = try MachineService(
            tools: tools, volumes: volumes, registration: ports, firewalls: VMFirewalls(environment: environment),
            reservedAddresses: ReservedAddresses(environment: environment, host: tools.networks.addresses))
        site.network?.attach(RouteTable(MachineService.routes, of: machines), as: node.id)
        let failover = FailoverCoordinator(
            node: node.name, log: ports, changes: changes, nodes: ports, devices: ports, heartbeats: ports, clock: clock,
            logger: silentLogger)
        coordinator = Task(executorPreference: executor) { await failover.run() }
        site.update { ($0[node.id].service, $0[node.id].gate) = (.running, tools.environment.gate) }
    }

    var tools: MachineTools { machines.tools }
    private var host: StormSite.Host { ports.site.current[ports.id] }

    /// Runs the service until it is idle or its host freezes.
    func step() async {
        guard await finishRounds() else { return }
        stepCount += 1
        let (hasNews, isPeriodic) = (host.replica.appliedIndex != appliedIndex, stepCount.isMultiple(of: 4))
        appliedIndex = host.replica.appliedIndex
        if hasNews { changes.put(()) }
        rounds = Task { [follower = machines.follower] in await follower.runRounds(hasNews: hasNews, isPeriodic: isPeriodic) }
        guard await finishRounds() else { return }
        let gate = tools.environment.gate
        if gate.openEpoch != nil || gate.isIsolated || gate.hasLostQuorum { followsQuorum = true }
        await executor.runUntilIdle()
    }

    /// Waits for the rounds in progress.
    ///
    /// - Returns: false if the host is frozen.
    func finishRounds() async -> Bool {
        if let rounds {
            let (wait, signal) = AsyncStream.makeStream(of: Void.self)
            ports.site.update { $0[ports.id].onFreeze = signal }
            if host.isFrozen { return false }
            Task {
                await rounds.value
                signal.finish()
            }
            for await _ in wait {}
        }
        if host.isFrozen { return false }
        rounds = nil
        return true
    }

    /// Ends the service. Its guests keep running. The host must not be frozen.
    func stop() async {
        ports.site.update { ($0[ports.id].service, $0[ports.id].observations) = (.down, [:]) }
        _ = await finishRounds()
        coordinator.cancel()
        await executor.runUntilIdle()
        let requests = ports.site.network?.detach(ports.id) ?? []
        await machines.jobs.stop(.migration)
        for controller in tools.roster.all.values { await controller.arrival?.close() }
        for request in requests { await request.value }
        await machines.close()
        // The controllers and the roster refer to each other, which would keep their file descriptors open.
        for (name, controller) in tools.roster.all { tools.roster.remove(controller, named: name) }
    }
}

extension ClusterFollower {
    /// Runs the rounds that are due, each with its child tasks.
    fileprivate func runRounds(hasNews: Bool, isPeriodic: Bool) async {
        let epoch = gate.openEpoch
        _ = await withDiscardingTaskGroup { await applyQuorum(in: &$0) }
        let compares = isPeriodic || gate.openEpoch != epoch
        if compares { await withDiscardingTaskGroup { await compareWithLog(in: &$0) } }
        if compares || hasNews { await startAssignedVMs() }
        if isPeriodic { await withDiscardingTaskGroup { await reconcileDueVMs(in: &$0) } }
    }
}
