import ClusterAPI
import ClusterModel
import NodeContext

/// Backups and restores of one existing VM.
extension MachineService {
    static let backupRoutes: [Route<MachineService>] = [
        .onOwner(Endpoints.backUpNow, needsQuorumTo: "back up a VM") { service, _, call in
            try await service.backUpNow(call.name(), call.body)
        },
        .onOwner(Endpoints.restoreInPlace, needsQuorumTo: "restore a VM") { service, _, call in
            try await InPlaceRestore(of: call.name(), call.body, on: service).run()
        },
    ]

    private func backUpNow(_ name: VMName, _ request: BackUpNowRequest) async throws {
        guard let state = await registry.state, let vm = state.machines[name], vm.isBackedUpByPlans else {
            throw error(.refused, "Backup plans do not apply to \(name). To back it up to files, run: apus vm backup \(name) DIRECTORY")
        }
        let plans = state.backupPlanNames(including: vm.machine.definition).filter { $0 == request.plan ?? $0 }
        guard !plans.isEmpty else {
            throw error(
                .refused,
                "No backup plan \(request.plan.map { "named \($0) " } ?? "")includes \(name). Add the VM to a plan with `apus backup add`, "
                    + "or back it up to files with: apus vm backup \(name) DIRECTORY")
        }
        for plan in plans {
            try Task.checkCancellation()
            try await backUp(name, by: plan)
        }
    }
}
