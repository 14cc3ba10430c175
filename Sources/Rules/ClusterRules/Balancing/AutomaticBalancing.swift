import ClusterModel

/// Selects migrations that relieve overloaded nodes. Decision 0049 explains why the cluster settles.
///
/// The leader records samples, predicts the migration of each candidate, and runs the selected one. Durations come from a monotonic clock.
public struct AutomaticBalancing: Sendable {
    /// A migration that the rules allow.
    public struct Candidate: Hashable, Sendable {
        /// The migration, with the reason for the event log.
        public var move: BalanceMove
        /// How much of the overload it removes, as a share of the node's capacity.
        var relief: Double
    }

    /// How far the destination must stay below the threshold of the scarce resource. Half of it applies to the other resource.
    private static let margin = 0.1
    /// A migration must free at least this share of the node.
    private static let minimumRelief = 0.005
    /// Each prediction loads the migration network for a second.
    private static let candidateLimit = 4
    private static let retryInterval = Duration.seconds(3_600)

    private var settings = BalancingSettings()
    private var nodes: [NodeID: NodePressure] = [:]
    /// Until when a migration that failed its prediction is not proposed again, by VM and destination.
    private var deferred: [VMName: [NodeName: Duration]] = [:]

    /// Starts without measurements.
    public init() {}

    /// Adds one sample for each node. The observation period of a node without a sample starts again.
    public mutating func record(_ samples: [NodeID: PressureSample], settings: BalancingSettings, at now: Duration) {
        self.settings = settings
        nodes = nodes.filter { samples[$0.key] != nil }
        for (id, sample) in samples {
            nodes[id]?.add(sample, at: now, period: .seconds(settings.sustainedSeconds))
            if nodes[id] == nil { nodes[id] = NodePressure(sample, at: now) }
        }
        deferred = deferred.mapValues { $0.filter { $0.value > now } }.filter { !$0.value.isEmpty }
    }

    /// The nodes with sustained overload. It is empty until all nodes have been observed for a whole period.
    public var overloadedNodes: [NodeID] { nodes.values.allSatisfy(\.isComplete) ? Set(overloads.map(\.node)).sorted() : [] }

    /// The most promising migrations off the most overloaded node that can be relieved.
    public func candidates(in state: ClusterState, facts: [NodeID: NodeFacts], at time: WallTime) -> [Candidate] {
        guard state.allowsBalancing else { return [] }
        for overload in overloads {
            let found = candidates(for: overload, in: state, facts: facts, at: time)
            if !found.isEmpty { return found }
        }
        return []
    }

    /// Selects the candidate with the shortest migration for its relief, and restarts the observation of both its nodes.
    ///
    /// - Parameter milliseconds: The predicted duration of each migration that is possible and converges.
    public mutating func select(
        from candidates: [Candidate], milliseconds: [VMName: Double], in state: ClusterState, at now: Duration
    ) -> BalanceMove? {
        var best: (move: BalanceMove, cost: Double)?
        for candidate in candidates {
            let move = candidate.move
            guard let duration = milliseconds[move.machine] else {
                deferred[move.machine, default: [:]][move.to] = now + Self.retryInterval
                continue
            }
            let cost = duration / candidate.relief
            if cost < best?.cost ?? .infinity { best = (move, cost) }
        }
        guard let move = best?.move else { return nil }
        for case let node? in [state.node(named: move.from), state.node(named: move.to)] { nodes[node.id] = nil }
        return move
    }

    private struct Overload {
        var node: NodeID
        var resource: BalancedResource
        var pressure: NodePressure
        /// The average use above the threshold.
        var excess: Double
    }

    /// The worst first.
    private var overloads: [Overload] {
        var found: [Overload] = []
        for (id, pressure) in nodes.sorted(by: { $0.key < $1.key }) {
            for resource in BalancedResource.allCases where pressure.exceeds(resource.threshold(in: settings), of: resource) {
                let excess = max(pressure.average(of: resource) - resource.threshold(in: settings), 0)
                found.append(Overload(node: id, resource: resource, pressure: pressure, excess: excess))
            }
        }
        return found.sorted { $0.excess > $1.excess }
    }

    private func candidates(for overload: Overload, in state: ClusterState, facts: [NodeID: NodeFacts], at time: WallTime) -> [Candidate] {
        guard let source = facts[overload.node]?.node else { return [] }
        let (resource, pressure) = (overload.resource, overload.pressure)
        let constraints = BalancingConstraints(state.machines.values, on: facts, ruleSets: state.ruleSets ?? [:])
        let others = BalancingConstraints.participants(among: facts).filter { $0 != overload.node }
        var found: [(candidate: Candidate, estimatedCost: Double)] = []
        for machine in state.machines(ownedBy: overload.node) where pressure.hasObserved(machine.name) {
            let definition = machine.machine.definition
            let freed = pressure.consumption(of: resource, by: definition) / pressure.capacity(of: resource)
            guard freed >= Self.minimumRelief else { continue }
            for (id, use) in destinations(for: definition, relieving: overload, among: others) {
                guard let destination = facts[id], deferred[machine.name]?[destination.node] == nil,
                    machine.mayBeBalanced(to: id, at: time),
                    constraints.allow(machine, on: id, freeMiB: destination.memoryAvailableMiB)
                else { continue }
                let reason =
                    "The \(resource.rawValue) use of \(source) was \(percent(pressure.average(of: resource))) over the last "
                    + "\(settings.sustainedSeconds) s. The VM accounts for \(percent(freed)), and brings \(destination.node) to \(percent(use))."
                let move = BalanceMove(machine: machine.name, from: source, to: destination.node, reason: reason)
                let relief = min(freed, overload.excess + Self.margin)
                found.append((Candidate(move: move, relief: relief), Double(definition.memoryMiB) / relief))
                break
            }
        }
        return found.sorted { ($0.estimatedCost.rounded(), $1.candidate.relief) < ($1.estimatedCost.rounded(), $0.candidate.relief) }
            .prefix(Self.candidateLimit).map(\.candidate)
    }

    /// The nodes that would stay clear of both thresholds, with their use of the scarce resource afterward, lowest first.
    private func destinations(for definition: VMDefinition, relieving overload: Overload, among ids: [NodeID]) -> [(NodeID, Double)] {
        let scarce = overload.resource
        let other: BalancedResource = scarce == .cpu ? .memory : .cpu
        let scarceDemand = overload.pressure.demand(for: scarce, of: definition)
        let otherDemand = overload.pressure.demand(for: other, of: definition)
        var found: [(NodeID, Double)] = []
        for id in ids {
            guard let node = nodes[id], node.isComplete else { continue }
            let use = node.use(of: scarce, adding: scarceDemand)
            guard use <= scarce.threshold(in: settings) - Self.margin,
                node.use(of: other, adding: otherDemand) <= other.threshold(in: settings) - Self.margin / 2
            else { continue }
            found.append((id, use))
        }
        return found.sorted { $0.1 < $1.1 }
    }

    private func percent(_ share: Double) -> String { "\(Int((share * 100).rounded()))%" }
}
