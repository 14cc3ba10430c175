import ClusterAPI
import ClusterModel
import ClusterRules
import NodeContext
import VMProcess

extension MachineService {
    /// The endpoints that this component handles.
    package static let routes: [Route<MachineService>] = [
        operatorRoutes,
        placementRoutes,
        ownerRoutes,
        peerRoutes,
        powerRoutes,
        standbyRoutes,
        Route.channels { try await $0.openChannel($1, of: $2, isPassedOn: $3) },
    ].flatMap { (group: [Route<MachineService>]) in group }

    private static let operatorRoutes: [Route<MachineService>] = [
        Route(Endpoints.nodes) { service, _ in try await service.nodes() },
        Route(Endpoints.machines) { service, _ in try await service.machines() },
        Route(Endpoints.machine) { try await $0.machine($1.name()) },
        Route(Endpoints.deletedMachines) { service, _ in try await service.deletedMachines() },
        Route(Endpoints.relocatedVMs) { service, _ in await service.registry.state?.knownRelocations ?? [] },
        Route(Endpoints.setPolicy) { try await $0.setPolicy(of: $1.name(), $1.body, expecting: $1.revision) },
        Route(Endpoints.balance) { service, _ in try await service.balance() },
        Route(Endpoints.startMigration) { try await $0.startMigration($1.body) },
        Route(Endpoints.migrations) { service, _ in try await service.migrations() },
        Route(streaming: Endpoints.followMigration) { try await $0.followMigration($1.uuid("id")) },
        Route(Endpoints.createMachine) { try await $0.createMachine($1.body) },
        Route(Endpoints.startOutlook) { try await $0.startOutlook(for: $1.body) },
        Route(Endpoints.deleteMachine) { try await $0.deleteMachine($1.name()) },
        Route(Endpoints.changeMachine) { try await $0.changeMachine($1.name(), $1.body) },
        .onOwner(Endpoints.previewChange, needsQuorumTo: "change a VM") { try await $0.previewChange(of: $1, named: $2.name(), $2.body) },
        Route(Endpoints.restoreMachine) { try await $0.restoreMachine($1.uuid("id"), $1.body) },
        Route(Endpoints.purgeMachine) { try await $0.deleteMachine($1.name(), purges: true) },
        Route(Endpoints.startMachine) { try await $0.startMachine($1.name()) },
        Route(Endpoints.stopMachine) { try await $0.stopMachine($1.name(), force: $1.body.force) },
    ]

    private static let ownerRoutes: [Route<MachineService>] = [
        .onOwner(withStatus: Endpoints.moveDisks, needsQuorumTo: "move disks") { _, vm, call in
            try await DiskMove.moveDisks(vm, call.body)
        },
        .onOwner(withStatus: Endpoints.cancelRemovals, needsQuorumTo: "change a VM") { _, vm, _ in try await DeviceRemoval.cancel(vm) },
        .onOwner(Endpoints.deleteDisk, needsQuorumTo: "delete a disk") { _, vm, call in
            try await DiskDeletion.delete(vm, disk: call.text("disk"))
        },
        .onOwner(Endpoints.deployTemplate, needsQuorumTo: "create a VM") { service, _, call in
            try await service.deploy(call.body, from: call.name())
        },
        .onOwner(Endpoints.vmFirewall) { service, vm, _ in try await service.firewalls.status(of: vm.stored.machine.definition) },
        .onOwner(Endpoints.snapshots) { _, vm, _ in try await Snapshots.all(vm) },
        .onOwner(Endpoints.snapshotEstimate) { _, vm, _ in try await Snapshots.estimate(vm) },
        .onOwner(Endpoints.takeSnapshot, needsQuorumTo: "take a snapshot") { _, vm, call in try await Snapshots.create(vm, call.body) },
        .onOwner(Endpoints.deleteSnapshot, needsQuorumTo: "delete a snapshot") { _, vm, call in
            try await Snapshots.delete(vm, call.name("snapshot"))
        },
        .onOwner(withStatus: Endpoints.revertMachine, needsQuorumTo: "revert a VM") { _, vm, call in
            try await Snapshots.revert(vm, to: call.name("snapshot"))
        },
        Route(Endpoints.planMigration) { service, call in try await service.planMigration(call.body) },
        .onOwner(Endpoints.planMigrations, needsQuorumTo: "migrate a VM") { _, vm, call in
            try await MigrationPreflight.planAll(vm, call.body.kind)
        },
        .onOwner(Endpoints.cancelMigration) { _, vm, _ in try await vm.cancelMigration() },
    ]

    private static let peerRoutes: [Route<MachineService>] = [
        Route(Endpoints.facts) { service, _ in try await service.facts() },
        Route(Endpoints.ownMachines) { service, _ in try await service.ownMachines() },
        Route(Endpoints.ownMachine) { service, call in try await service.ownMachine(call.name()).map { [$0] } ?? [] },
        Route(Endpoints.ownMigrations) { service, _ in try await service.ownMigrations() },
        Route(Endpoints.checkIncoming) { try await $0.checkIncoming($1.body) },
        Route(Endpoints.prepareIncoming) { try await $0.prepareIncoming($1.body) },
        Route(Endpoints.incomingState) { try await $0.incomingState($1.uuid("migration")) },
        Route(Endpoints.resumeIncoming) { try await $0.resumeIncoming($1.body) },
        Route(Endpoints.deliverFrames) { try await $0.deliverFrames($1.body) },
        Route(Endpoints.deliverBitmaps) { try await $0.deliverBitmaps($1.body) },
        Route(Endpoints.recoverIncoming) { try await $0.recoverIncoming($1.uuid("migration")) },
        Route(Endpoints.discardIncoming) { try await $0.discardIncoming($1.uuid("migration"), reason: $1.body.reason) },
        Route(Endpoints.fence) { try await $0.fence($1.body) },
        Route(Endpoints.openLinkTest) { service, _ in try await service.openLinkTest() },
    ]
}
