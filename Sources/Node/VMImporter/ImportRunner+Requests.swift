import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import MachineRules
import NodeContext
import SourceDisks
import SourceHosts
import VMRuntime

/// The cutover and the rollback of a warm import.
extension ImportRunner {
    /// Stores the request. The job executes it after the current pass.
    func requestCutover(_ request: CutoverRequest) async throws(APIError) {
        if let seconds = request.timeoutSeconds, !(1...86_400).contains(seconds) {
            throw error(.invalid, "The shutdown timeout must be between 1 second and 1 day.")
        }
        try requireReady()
        let state = try await target.currentState()
        if request.start != false { try await requireStartable(in: state) }
        try requireReady()
        try update { record in
            (record.cutover, record.life.phase, record.life.failure) = (request, .cuttingOver, nil)
            record.cutoverRequestedAt = Date()
        }
        isCutoverResumed = false
    }

    private func requireReady() throws(APIError) {
        guard record.life.kind == .warm else { throw error(.refused, "The import of \(name) is not a warm import, so it has no cutover.") }
        switch record.life.phase {
        case .ready: return
        case .copying: throw error(.refused, "The first copy of \(name) is not complete. Wait for it with: apus import wait \(name)")
        case .cuttingOver, .finishing: throw error(.refused, "The cutover of \(name) is in progress. See: apus import wait \(name)")
        case .canceling, .completed, .canceled, .failed, .rolledBack:
            throw error(.refused, "The import of \(name) has ended. See: apus import show \(name)")
        }
    }

    /// Applies the placement rule, so that the source does not shut down for a VM that cannot start.
    private func requireStartable(in state: ClusterState) async throws(APIError) {
        guard var vm = state.machine(withID: record.creation.definition.id) else { return }
        vm.desired = .running
        let facts = try await tools.machines.facts()
        let placement = place(
            [vm], on: [vm.owner: facts], beside: state.machines.values, images: state.images ?? [:], ruleSets: state.ruleSets ?? [:])
        guard let reason = state.acceptsVMs(vm.owner) ? placement.left[vm.name] : "The node accepts no VMs." else { return }
        throw error(
            .refused,
            "\(name) cannot start on \(node), so its source was not shut down. \(reason) "
                + "Correct this, or cut over with --no-start and move the VM to another node.")
    }

    /// Deletes the imported VM before it unlocks the source, so that they never run at once. It can be repeated after an error.
    func rollBack() async throws {
        guard record.life.phase == .completed, record.life.mayBeLocked else {
            throw error(.refused, "Only a completed warm import can be rolled back. See: apus import show \(name)")
        }
        // The VM must not be deleted if its source is gone.
        _ = try await source.describe()
        if let vm = try await target.entry() {
            guard vm.replication == nil else {
                throw error(.refused, "\(vm.name) is replicated to another site. First run: apus replica remove \(vm.name)")
            }
            try await tools.machines.deleteMachine(vm.name)
        }
        if let other = try await otherCopy() {
            throw error(.refused, "The source VM stays locked, because \(other) is a copy of it. Delete that VM, and try again.")
        }
        try await source.unlock()
        try update { ($0.life.phase, $0.life.mayBeLocked, $0.warnings) = (.rolledBack, false, []) }
    }
}
