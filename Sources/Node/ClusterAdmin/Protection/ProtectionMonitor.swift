import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import VMRuntime

/// Computes the protection report on request. On the leader, it also records lost and restored protections (decision 0064).
package actor ProtectionMonitor: ClusterComponent {
    package nonisolated let environment: NodeEnvironment
    package nonisolated let context: ClusterContext
    private let machines: MachineService
    private let readings: ProtectionReadings
    private var reports = AssessmentCache()

    /// - Parameter replicas: Queries the owners of the replicated VMs.
    package init(
        environment: NodeEnvironment, context: ClusterContext, machines: MachineService,
        replicas: @escaping @Sendable (ClusterState) async -> [ReplicaStatus]
    ) {
        self.environment = environment
        self.context = context
        self.machines = machines
        readings = ProtectionReadings(environment: environment, machines: machines, replicas: replicas)
    }

    /// The endpoints that this component handles.
    package static let routes: [Route<ProtectionMonitor>] = [Route(Endpoints.protection) { monitor, _ in try await monitor.check() }]

    /// Runs until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.readings.run() }
            group.addTask { await self.replaceLatePolls() }
            await recordEvents()
        }
    }

    /// Queries all nodes, and waits for them.
    private func check() async throws(APIError) -> ProtectionReport {
        let before = try await memberView()
        let current = before.standing.mayAct ? await readings.fresh(for: before.state) : ProtectionReadings.Values()
        let (view, now) = (try await memberView(), WallTime(Date()))
        guard view.standing.mayAct else { return view.state.protectionWithoutQuorum(on: node, at: now) }
        reports = AssessmentCache()
        return reports.assess(view.state, facts: current.facts, replicas: current.replicas, at: now).assessment.report
    }

    /// The result for the cluster status, from recent readings.
    func recent(in state: ClusterState) async -> (report: ProtectionReport, forecast: ClusterForecast, facts: [NodeID: NodeFacts]) {
        let values = await readings.recent(for: state)
        let result = reports.assess(state, facts: values.facts, replicas: values.replicas, at: WallTime(Date()))
        return (result.assessment.report, result.forecast, values.facts)
    }

    /// The failover coordinator does not poll the nodes while it waits for one of them.
    private func replaceLatePolls() async {
        for await _ in ticks(every: .seconds(5)) {
            guard environment.polledFacts.latest.map({ $0.age > .seconds(8) }) ?? true, let state = await context.stateToLead() else {
                continue
            }
            environment.polledFacts.publish(await readings.fresh(for: state).facts)
        }
    }

    /// Takes a sample after each of the leader's polls.
    private func recordEvents() async {
        var (debouncer, cache) = (AlertDebouncer(), AssessmentCache())
        let clock = SystemClock()
        var lastSample = clock.now
        for await _ in environment.polledFacts.updates {
            guard let facts = environment.polledFacts.latest?.facts, let state = await context.stateToLead(),
                state.hasLevel(ClusterState.protectionLevel)
            else { continue }
            // Another node may have been the leader during a gap.
            if clock.now - lastSample > .seconds(30) { debouncer = AlertDebouncer() }
            lastSample = clock.now
            let assessment = cache.assess(state, facts: facts, replicas: [:], at: clock.wallTime).assessment
            let recorded = state.protectionAlerts ?? []
            var sample = assessment.sample
            let shortages = assessment.capacityFaults.subtracting(recorded)
            if !shortages.isEmpty, await isMigrating() { sample.faults = sample.faults.filter { !shortages.contains($0.key) } }
            guard let change = debouncer.change(after: sample, recorded: recorded, at: clock.now) else { continue }
            let outcome = await context.submit(.recordProtection(change: change))
            if case .applied = outcome { continue }
            logger.warning("failed to record a change of protection, will retry", metadata: ["reason": "\(outcome)"])
        }
    }

    private func isMigrating() async -> Bool {
        do { return try await machines.migrations().contains { $0.record == nil } } catch {
            logger.info("cannot list the migrations", metadata: ["reason": "\(error)"])
            return false
        }
    }
}
