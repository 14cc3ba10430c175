import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext

/// Machines that go back to the node they prefer.
extension FailoverCoordinator {
    /// How long a node must have been well before machines go back to it.
    private static let probation = Duration.seconds(600)
    /// How many go back at a time.
    private static let atOnce = 2

    func failBack() async {
        guard let state = await stateToLead(.failback, every: .seconds(30)) else { return }
        let now = clock.now
        let up = state.nodes.values.filter { $0.takesMachines }.map(\.id)
        wellSince = Dictionary(uniqueKeysWithValues: up.map { ($0, wellSince[$0] ?? now) })
        let well = Set(wellSince.filter { now - $0.value >= Self.probation }.keys)
        let hour = Calendar.current.component(.hour, from: clock.wallTime.date)
        let due = state.machines.values.compactMap { machine in
            failback(of: machine, in: state, well: well, hour: hour).map { (machine, $0) }
        }
        let first = due.sorted { ($0.0.rank, $0.0.name) < ($1.0.rank, $1.0.name) }.prefix(Self.atOnce)
        for (machine, destination) in first {
            await send(machine, to: destination, state, because: "Failback to the preferred owner \(destination).")
        }
    }

    /// Machines that left a node when it was drained, and were ordered back when it was resumed.
    func returnMachines() async {
        guard let state = await stateToLead(.returns, every: .seconds(2)) else { return }
        let returning = state.machines.values.filter { $0.isReturning == true && $0.desired == .running }.sorted { $0.name < $1.name }
        for machine in returning {
            guard let home = machine.drainedFrom.flatMap({ state.nodes[$0] }), home.takesMachines,
                let problem = await send(machine, to: home.name, state, because: "Failback after the drain of \(home.name).")
            else { continue }
            await noteCondition("\(machine.name) cannot fail back to \(home.name) yet.", of: home.id, because: problem, in: state)
        }
    }

    /// - Returns: Why it cannot go; nil when it is under way.
    @discardableResult
    private func send(_ machine: ClusterMachine, to destination: NodeName, _ state: ClusterState, because reason: String) async -> String? {
        guard let owner = state.nodes[machine.owner]?.name else { return nil }
        do throws(APIError) {
            guard try await !nodes.migratingMachines(on: owner).contains(machine.name) else { return nil }
            let request = MigrationOrder(vm: machine.name, from: owner, destination: destination, kind: .live, reason: reason)
            try await nodes.startMigration(request, on: owner)
            logger.notice("failing back a VM", metadata: ["vm": "\(machine.name)", "node": "\(destination)"])
            return nil
        } catch {
            logger.info("cannot fail back a VM yet", metadata: ["vm": "\(machine.name)", "reason": "\(error)"])
            return error.message
        }
    }
}
