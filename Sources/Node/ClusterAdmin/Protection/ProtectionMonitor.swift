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

    /// Runs until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.readings.run() }
            group.addTask { await self.replaceLatePolls() }
            group.addTask { await self.expireAcknowledgments() }
            await recordEvents()
        }
    }

    /// Queries all nodes, and waits for them. The next report uses the results.
    func refresh() async throws(APIError) {
        let view = try await memberView()
        if view.standing.mayAct { _ = await readings.fresh(for: view.state) }
        reports = AssessmentCache()
    }

    func acknowledge(_ id: String, reason: String) async throws {
        if let problem = Acknowledgment.problem(ofReason: reason) { throw error(.invalid, problem) }
        try await requireQuorum(to: "acknowledge a warning")
        // Without the existing acknowledgments, so that a repeated request replaces the reason.
        var state = try await memberView().state
        state.acknowledgments = nil
        let report = await recent(in: state).report
        guard let warning = (report.problems + (report.notices ?? [])).first(where: { $0.id == id }) else {
            throw error(.notFound, "There is no warning with this ID. It may have ended or changed. See: apus cluster protection")
        }
        guard warning.canAcknowledge == true else {
            throw error(.refused, "You can acknowledge only a warning that has no critical or unknown effect. \(warning.remedy)")
        }
        let added = Acknowledgment(of: warning, id: id, user: requester, reason: reason, at: WallTime(Date()))
        try await registry.settle(.changeAcknowledgments(change: .add(acknowledgment: added)), requestedBy: requester) {
            $0.acknowledgments?.contains(added) == true
        }
    }

    func withdrawAcknowledgment(_ id: String) async throws {
        try await requireQuorum(to: "withdraw an acknowledgment")
        guard try await memberView().state.acknowledgments?.contains(where: { $0.id == id }) == true else {
            throw error(.notFound, "There is no acknowledged warning with this ID. See: apus cluster protection")
        }
        try await registry.settle(.changeAcknowledgments(change: .withdraw(id: id)), requestedBy: requester) {
            $0.acknowledgments?.contains { $0.id == id } != true
        }
    }

    /// On the leader, removes the acknowledgments whose warnings are absent from two consecutive reports.
    private func expireAcknowledgments() async {
        var suspected: Set<String> = []
        for await _ in ticks(every: .seconds(10)) {
            var ended: Set<String> = []
            if let state = await context.stateToLead(), state.acknowledgments != nil {
                ended = state.endedAcknowledgments(in: await recent(in: state).report)
            }
            for id in ended.intersection(suspected).sorted() {
                let outcome = await context.submit(.changeAcknowledgments(change: .expire(id: id)))
                if case .applied = outcome { continue }
                logger.warning("failed to remove an expired acknowledgment, will retry", metadata: ["reason": "\(outcome)"])
            }
            suspected = ended
        }
    }

    /// The result for the cluster status, from recent readings.
    func recent(in state: ClusterState) async -> (report: ProtectionReport, forecast: ClusterForecast, facts: [NodeID: NodeFacts]) {
        let values = await readings.recent(for: state)
        let result = reports.assess(state, facts: values.facts, replicas: values.replicas, at: WallTime(Date()))
        return (state.applyingAcknowledgments(to: result.assessment.report, facts: values.facts), result.forecast, values.facts)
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
            guard let facts = environment.polledFacts.latest?.facts, let state = await context.stateToLead() else { continue }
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
