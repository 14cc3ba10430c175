import ClusterAPI
import ClusterModel

extension MachineService {
    static let powerRoutes: [Route<MachineService>] = [
        .onOwner(withStatus: Endpoints.restartMachine, needsQuorumTo: "restart a VM") { _, vm, call in
            try await vm.reboot(force: call.body.force)
        },
        .onOwner(withStatus: Endpoints.resetMachine, needsQuorumTo: "reset a VM") { _, vm, _ in try await GuestControl.run(vm, .reset) },
        .onOwner(withStatus: Endpoints.pauseMachine, needsQuorumTo: "pause a VM") { _, vm, _ in try await GuestControl.run(vm, .pause) },
        .onOwner(Endpoints.resumeMachine, needsQuorumTo: "resume a VM") { service, vm, call in
            if await vm.logEntry?.savedState != nil { return try await service.startMachine(call.name()) }
            try await GuestControl.run(vm, .resume)
            return try await service.machine(call.name())
        },
        .onOwner(withStatus: Endpoints.saveMachine, needsQuorumTo: "save a VM") { _, vm, _ in try await SavedState.save(vm) },
        .onOwner(withStatus: Endpoints.discardSavedState, needsQuorumTo: "discard a saved state") { _, vm, _ in
            try await SavedState.discard(vm)
        },
        .onOwner(Endpoints.replaceQEMU, needsQuorumTo: "replace QEMU") { _, vm, _ in try await ProcessReplacement.run(vm) },
        .onOwner(withStatus: Endpoints.convertDisks, needsQuorumTo: "convert disks") { _, vm, call in
            try await DiskConversion.convert(vm, call.body)
        },
        .onOwner(withStatus: Endpoints.encryptVM, needsQuorumTo: "encrypt or decrypt a VM") { _, vm, call in
            try await VMEncryptionChange.convert(vm, call.body)
        },
    ]

    /// Replaces the QEMU process of a VM on this node.
    package func replaceQEMU(of name: VMName) async throws(APIError) { _ = try await ProcessReplacement.run(controller(of: name)) }
}
