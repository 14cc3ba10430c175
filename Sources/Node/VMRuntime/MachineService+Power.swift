import ClusterAPI
import ClusterModel

extension MachineService {
    static let powerRoutes: [Route<MachineService>] = [
        .onOwner(Endpoints.restartMachine, needsQuorumTo: "restart a VM") { service, vm, call in
            try await vm.reboot(force: call.body.force)
            return try await service.machine(call.name())
        },
        .onOwner(Endpoints.resetMachine, needsQuorumTo: "reset a VM") { service, vm, call in
            try await GuestControl.run(vm, .reset)
            return try await service.machine(call.name())
        },
        .onOwner(Endpoints.pauseMachine, needsQuorumTo: "pause a VM") { service, vm, call in
            try await GuestControl.run(vm, .pause)
            return try await service.machine(call.name())
        },
        .onOwner(Endpoints.resumeMachine, needsQuorumTo: "resume a VM") { service, vm, call in
            if await vm.logEntry?.savedState != nil { return try await service.startMachine(call.name()) }
            try await GuestControl.run(vm, .resume)
            return try await service.machine(call.name())
        },
        .onOwner(Endpoints.saveMachine, needsQuorumTo: "save a VM") { service, vm, call in
            try await SavedState.save(vm)
            return try await service.machine(call.name())
        },
        .onOwner(Endpoints.discardSavedState, needsQuorumTo: "discard a saved state") { service, vm, call in
            try await SavedState.discard(vm)
            return try await service.machine(call.name())
        },
        .onOwner(Endpoints.convertDisks, needsQuorumTo: "convert disks") { service, vm, call in
            try await DiskConversion.convert(vm, call.body)
            return try await service.machine(call.name())
        },
    ]
}
