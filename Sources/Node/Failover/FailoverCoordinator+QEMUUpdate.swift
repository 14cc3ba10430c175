import ClusterAPI
import ClusterModel
import ClusterRules
import Logging

/// The part of a rolling update that concerns VMs with enlarged ``VirtioQueues``.
extension FailoverCoordinator {
    /// Why the update must not continue with a node; nil if it may. A warning goes to the event log.
    func qemuObstacle(to node: ClusterNode, _ host: HostUpdate?, _ state: ClusterState) async -> String? {
        let (due, versions) = (host?.dueQEMUVersion, await facts(state, ofPaused: true).mapValues(\.qemuVersion))
        guard (Array(versions.values) + [due ?? ""]).contains(where: VirtioQueues.areRejected) else { return nil }
        let enlarged = await vmsWithEnlargedQueues(on: Set(versions.keys), state)
        switch QEMUUpdateCheck(for: node, installing: due, versions: versions, enlarged: enlarged, in: state) {
        case .proceed: return nil
        case .stop(let reason): return reason
        case .warn(let warning):
            guard warning != qemuWarning else { return nil }
            if await note("Some VMs need a restart after the update of \(node.name).", of: node.id, because: warning) {
                qemuWarning = warning
            }
            return nil
        }
    }

    /// Whether VMs are failing back to an updated host. A VM that its new QEMU cannot receive does not delay the update.
    func awaitsFailback(_ state: ClusterState) async -> Bool {
        let returning = state.machines.values.filter { $0.isReturning == true && $0.desired == .running }
        guard !returning.isEmpty else { return false }
        let versions = await facts(state, ofPaused: true).mapValues(\.qemuVersion)
        guard returning.allSatisfy({ VirtioQueues.areRejected(byQEMU: $0.drainedFrom.flatMap { versions[$0] } ?? "") }) else { return true }
        let enlarged = await vmsWithEnlargedQueues(on: Set(returning.map(\.owner)), state)
        return returning.contains { !enlarged.contains($0.name) }
    }

    private func vmsWithEnlargedQueues(on ids: Set<NodeID>, _ state: ClusterState) async -> Set<VMName> {
        var found: Set<VMName> = []
        for node in ids.compactMap({ state.nodes[$0] }) where node.presence == .up {
            do throws(APIError) {
                found.formUnion(try await nodes.machines(on: node.name).filter { $0.hasEnlargedQueues == true }.map(\.machine.name))
            } catch { logger.info("a node does not list its VMs", metadata: ["node": "\(node.name)", "reason": "\(error)"]) }
        }
        return found
    }
}
