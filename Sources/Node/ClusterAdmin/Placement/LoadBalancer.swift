import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Logging
import Membership
import NodeContext
import VMRuntime

/// Runs ``AutomaticBalancing`` on the leader: it measures the nodes and starts one migration at a time.
package actor LoadBalancer {
    private static let sampleInterval = Duration.seconds(10)

    private let log: any LeaderLog
    private let machines: MachineService
    private let loads: @Sendable () async throws -> [NodeLoad]
    private let logger: Logger
    private let clock = SystemClock()
    private var rule = AutomaticBalancing()
    /// An overload that returns every day is one condition.
    private var conditions = ConditionFilter(quietPeriod: .seconds(86_400))

    /// - Parameter loads: Returns the current load of the nodes that respond.
    package init(log: any LeaderLog, machines: MachineService, logger: Logger, loads: @escaping @Sendable () async throws -> [NodeLoad]) {
        self.log = log
        self.machines = machines
        self.logger = logger
        self.loads = loads
    }

    /// Runs until it is canceled.
    package func run() async {
        conditions.beginTakeover(at: clock.now)
        for await _ in ticks(every: Self.sampleInterval, clock: clock) {
            guard let state = await log.stateToLead(), state.allowsBalancing, let settings = state.balancing else {
                rule = AutomaticBalancing()
                conditions.beginTakeover(at: clock.now)
                continue
            }
            do { try await balance(state, settings) } catch {
                logger.warning("automatic balancing failed, will retry later", metadata: ["reason": "\(error)"])
            }
        }
    }

    private func balance(_ state: ClusterState, _ settings: BalancingSettings) async throws {
        let facts = try await machines.factsOfTakers(in: state)
        let isMigrating = try await machines.migrations().contains { $0.record == nil }
        // A migration distorts the load and changes it, so the observation starts again afterward.
        let samples = isMigrating ? [:] : try await measure(facts, in: state)
        rule.record(samples, settings: settings, at: clock.now)
        let candidates = rule.candidates(in: state, facts: facts, at: clock.wallTime)
        guard !candidates.isEmpty else { return await reportOverload(in: state) }

        var milliseconds: [VMName: Double] = [:]
        for candidate in candidates { milliseconds[candidate.move.machine] = await predict(candidate.move) }
        // The predictions took some seconds, in which an administrator may have changed a policy.
        guard let current = await log.stateToLead() else { return }
        let allowed = rule.candidates(in: current, facts: facts, at: clock.wallTime).filter(candidates.contains)
        guard let move = rule.select(from: allowed, milliseconds: milliseconds, in: current, at: clock.now) else { return }
        let outcome = await log.submit(.recordBalancing(move: move))
        guard case .applied = outcome else { throw APIError(.refused, "The migration of \(move.machine) was not recorded: \(outcome)") }
        do { _ = try await machines.startMigration(Self.request(for: move)) } catch {
            let failure = ConditionFilter.Condition(move.machine.rawValue, detail: error.message)
            guard conditions.isNew(failure, at: clock.now) else { return }
            conditions.markReported(failure, at: clock.now)
            machines.recordEvent(move.machine, "Automatic balancing failed to migrate \(move.machine). \(error.message)", .warning)
        }
    }

    private func measure(_ facts: [NodeID: NodeFacts], in state: ClusterState) async throws -> [NodeID: PressureSample] {
        var samples: [NodeID: PressureSample] = [:]
        for load in try await loads() {
            guard let id = state.node(named: load.node)?.id, let facts = facts[id] else { continue }
            samples[id] = PressureSample(
                cpu: load.cpu, cpuCount: load.cpuCount, machines: Dictionary(load.machines.map { ($0.name, $0.cpu) }) { $1 }, facts: facts,
                overcommitPercent: state.memoryPercent)
        }
        return samples
    }

    /// - Returns: The duration in milliseconds; nil if the migration would be rejected or would not converge.
    private func predict(_ move: BalanceMove) async -> Double? {
        let reason: String
        do {
            let plan = try await machines.planMigration(Self.request(for: move))
            if plan.refusals.isEmpty, plan.willConverge { return plan.predictedTotalMilliseconds }
            reason = plan.summary
        } catch { reason = error.message }
        logger.info("automatic balancing skips a VM", metadata: ["vm": "\(move.machine)", "reason": "\(reason)"])
        return nil
    }

    /// An optional migration must not throttle the guest.
    private static func request(for move: BalanceMove) -> MigrationOrder {
        MigrationOrder(
            vm: move.machine, from: move.from, destination: move.to, kind: .live, autoConverge: false,
            reason: MigrationOrder.reason(from: "Automatic balancing. \(move.reason)"))
    }

    private func reportOverload(in state: ClusterState) async {
        for node in rule.overloadedNodes {
            let note = EventNote(
                node: node, severity: .warning,
                cause:
                    "The other nodes lack capacity, or the VMs are restricted by a policy, were migrated recently or change memory too fast.",
                sentence: "\(state.name(of: node)) is overloaded, and automatic balancing cannot migrate any of its VMs.")
            guard conditions.isNew(note, in: state, at: clock.now), await log.submit(.noteEvent(note: note)) == .applied else { continue }
            conditions.markReported(note, in: state, at: clock.now)
        }
    }
}
