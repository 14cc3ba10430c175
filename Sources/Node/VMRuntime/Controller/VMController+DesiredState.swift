import ClusterModel
import Executors
import MachineRules
import NodeContext

/// Keeps the cached desired state and the log in agreement, as ``DesiredStateSync`` decides.
extension VMController {
    /// Takes over a desired state that another node has written, for example while this node was offline.
    func followDesiredState() async {
        guard process == nil, gate.openEpoch != nil, let inLog = await registry.state?.machines[name], inLog.owner == registry.nodeID,
            inLog.machine.definition.id == stored.machine.definition.id, sync(with: inLog) == .followLog
        else { return }
        note {
            $0.shouldRun = inLog.desired == .running
            $0.isConfirmed = true
        }
    }

    /// Returns the command that brings the log up to date, if it lacks a local change.
    func desiredStateReport() async -> ClusterCommand? {
        guard let inLog = await registry.state?.machines[name], queue.lock.isFree, record?.owner == node else { return nil }
        switch sync(with: inLog) {
        case .report: return stored.shouldRun ? .startMachine(machine: name) : .stopMachine(machine: name, reason: stopReason)
        case .followLog: since.nextRound = clock.now
        // A start that a power-off has preempted can still reach the log.
        case .agreed: if stored.isConfirmed != true, notes.startsInFlight == 0 { note { $0.isConfirmed = true } }
        }
        return nil
    }

    /// Why the VM has stopped without a request in the log.
    private var stopReason: String {
        if [.crashed, .lost].contains(rest.state) { return rest.note ?? "The VM has failed." }
        return notes.hasGuestShutDown ? "The guest has shut down." : "The VM stopped on \(node) before the cluster could record it."
    }

    private func sync(with inLog: ClusterMachine) -> DesiredStateSync {
        DesiredStateSync(
            cached: stored.shouldRun, logged: inLog.desired == .running, isConfirmed: stored.isConfirmed == true,
            hasQEMU: local != nil || rest.silentProcess != nil)
    }
}
