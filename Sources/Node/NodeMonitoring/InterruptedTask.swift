import ClusterAPI
import ClusterModel
import Foundation

/// Decides the outcome of a task whose node service stopped before it stored the result.
enum InterruptedTask {
    enum Verdict: Equatable {
        case done
        /// The cluster continues the work.
        case running
        /// The VM can still reach the requested state.
        case awaitingVM
        /// Nothing shows that the task completed.
        case interrupted
    }

    /// - Parameter vm: The state of the task's VM; nil if it is unknown.
    static func verdict(for task: ClusterTask, in state: ClusterState, vm: VMRunState? = nil) -> Verdict {
        let (entry, hasReceipt) = (state.machines[VMName(unchecked: task.subject)], state.receipt(of: task.id) != nil)
        if task.isCall(of: Endpoints.startMachine) || task.isCall(of: Endpoints.resumeMachine) {
            guard let entry, entry.desired == .running, entry.isPaused != true else { return .interrupted }
            return vm == .running ? .done : .awaitingVM
        }
        if task.isCall(of: Endpoints.stopMachine), let entry { return entry.desired == .stopped && vm == .stopped ? .done : .awaitingVM }
        if task.kind == .drain { return verdict(ofDraining: state.nodes.values.filter { $0.name.rawValue == task.subject }) }
        if task.isCall(of: Endpoints.shutDownCluster) { return verdict(ofDraining: state.nodes.values.filter { $0.presence == .up }) }
        if task.isCall(of: Endpoints.discardMachine) {
            let deleted = state.deletedMachines?.first { $0.machine.definition.id == UUID(uuidString: task.subject) }
            let isUndeleted = UUID(uuidString: task.subject).flatMap(state.machine(withID:)) != nil
            return !isUndeleted && (deleted == nil || deleted?.isDiscarded == true) ? .done : .interrupted
        }
        return hasReceipt ? .done : .interrupted
    }

    /// Whether a drain or shutdown has left guests running. A node is also paused if the request was interrupted before its drain began.
    static func leavesGuests(_ task: ClusterTask, among vms: [VMStatus]) -> Bool {
        vms.contains { $0.processID != nil && (task.kind != .drain || $0.owner?.rawValue == task.subject) }
    }

    private static func verdict(ofDraining nodes: [ClusterNode]) -> Verdict {
        if nodes.contains(where: { $0.presence == .up && $0.service == .draining }) { return .running }
        return !nodes.isEmpty && nodes.allSatisfy { $0.service == .paused } ? .done : .interrupted
    }

    /// Returns the task as done if its receipt shows that it completed.
    ///
    /// - Parameter known: The entry of a node that forwarded the request.
    static func completed(_ id: UUID, known: ClusterTask?, in state: ClusterState) -> ClusterTask? {
        guard let receipt = state.receipt(of: id) else { return nil }
        var task = ClusterTask(
            id: id, kind: .change, subject: receipt.subject, node: known?.node, title: receipt.title,
            startedAt: known?.startedAt ?? receipt.time.date, endedAt: receipt.time.date, outcome: .done, requestedBy: receipt.user,
            canCancel: false)
        task.operation = receipt.operation
        return task
    }
}

extension ClusterTask {
    func isCall<Body, Reply>(of endpoint: Endpoint<Body, Reply>) -> Bool { operation == endpoint.description.description }
}
