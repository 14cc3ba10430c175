import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import Membership
import NodeClient
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import Synchronization
import VMDefinitions
import VMFaultTolerance
import VMMigration
import VMProcess

/// What a node answers about machines: it finds the controller of the one that is asked for, here or on the node that owns it.
package struct MachineService: MachinePart, OwnerRouting {
    package let tools: MachineTools
    package let maker: MachineMaker
    package let images: ImageLibrary
    let follower: ClusterFollower
    let volumes: VolumeAccess
    let standbys: StandbyHost
    let firewalls: VMFirewalls
    private let reservedAddresses: ReservedAddresses
    let earlyDiscards = EarlyDiscards()
    let pendingStarts = PendingStarts()

    /// - Throws: When the state folder cannot be used.
    package init(
        environment: NodeEnvironment, storage: StorageAccess, volumes: VolumeAccess, host: HostCapabilities,
        networks: HostNetworks, secondSite: any SecondSite
    ) throws {
        let (configuration, logger) = (environment.configuration, environment.logger)
        let binder = VFIOBinder(root: DeviceScanner.hostRoot, records: configuration.directories.runtime + "/vfio")
        let devices = HostDevices(binder: binder, logger: logger)
        let launcher = QEMULauncher(environment: environment, host: host, networks: networks, devices: devices) { machine, user in
            try await storage.attachments(of: machine, for: user, images: environment.registry.state?.images ?? [:])
        }
        let tools = MachineTools(
            environment: environment, storage: storage, host: host,
            store: try MachineStore(stateFolder: configuration.directories.state, runtimeFolder: configuration.directories.runtime),
            roster: MachineRoster(), departures: Departures(configuration: configuration, jobs: environment.jobs, logger: logger),
            networks: networks, devices: devices,
            launcher: launcher, clock: SystemClock(),
            heartbeat: HeartbeatProcess(
                runtime: configuration.directories.runtime, usesKernelDisks: storage.usesKernelDisks, logger: logger),
            secondSite: secondSite, writeBarrier: { await volumes.quiesce($0) })
        try self.init(
            tools: tools, volumes: volumes, registration: volumes, firewalls: launcher.firewalls,
            reservedAddresses: launcher.reservedAddresses)
    }

    /// Creates the service from its parts, and loads the stored VMs.
    init(
        tools: MachineTools, volumes: VolumeAccess, registration: any VolumeRegistration, firewalls: VMFirewalls,
        reservedAddresses: ReservedAddresses
    ) throws {
        var tools = tools
        let (environment, storage) = (tools.environment, tools.storage)
        standbys = try StandbyHost(environment: environment, storage: storage, launcher: tools.launcher)
        tools.standbys = standbys
        self.tools = tools
        self.volumes = volumes
        self.firewalls = firewalls
        self.reservedAddresses = reservedAddresses
        maker = MachineMaker(tools: tools)
        images = ImageLibrary(environment: environment, storage: storage)
        follower = ClusterFollower(tools: tools, volumes: registration, maker: maker, images: images)
        // Before anybody can ask: a node that does not know yet what it received must not say that it knows nothing of it.
        let (stored, unreadable) = try tools.store.load()
        for file in unreadable {
            logger.error(
                "ignoring a VM whose state file cannot be read (its disks are unchanged)",
                metadata: ["file": "\(file.file)", "reason": "\(file.reason)"])
        }
        for machine in stored {
            let controller = VMController(machine, tools: tools)
            _ = tools.roster.add(controller, as: machine.machine.name)
            let id = machine.machine.definition.id
            if let held = machine.devices, MachineProcess.adopt(folder: tools.folder(of: machine.machine.name), machine: id) != nil {
                tools.devices.adopt(held, of: id)
            }
            if let arrival = machine.incoming ?? machine.arrived { tools.roster.note(arrival.migration, brings: controller) }
        }
    }

    /// Finds the machines that ran before, and looks after them until cancelled.
    package func run() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await follower.run() }
            group.addTask { await tools.readiness.run(on: self) }
            group.addTask { await tools.memoryManager.run(on: self) }
            group.addTask { await firewalls.run() }
            group.addTask { await reservedAddresses.run() }
            group.addTask { await VLANMonitor.run(in: environment, networks: tools.networks) }
            group.addTask { await tools.devices.run(on: self) }
            group.addTask { await standbys.run() }
            group.addTask { await DropNotices(environment: environment, storage: storage).run() }
            await group.waitForAll()
        }
    }

    /// Lets go of the machines, which run on.
    package func close() async {
        tools.departures.close()
        await jobs.stop(.creation)
        await jobs.stop(.backup)
        _ = await roster.askAll { await $0.close() }
    }

    /// Those that have a QEMU here.
    package var running: [VMName] { get async { await roster.askAll { await $0.local != nil }.filter(\.value).keys.sorted() } }

    /// The QEMU processes on this node, including those of incoming migrations.
    package var localMachines: [LocalMachine] { get async { await roster.askActive { await $0.local }.values.compactMap(\.self) } }

    // MARK: Whose machine it is

    /// The controller of a machine that is this node's, as far as is known.
    func controller(of name: VMName) throws(APIError) -> any ManagedVM {
        guard let controller = roster[name] else { throw error(.notFound, "VM \(name) is no longer on \(node).") }
        return controller
    }

    /// The node an operation on a machine belongs to; nil when it is this one.
    package func remoteOwner(of name: VMName) async throws(APIError) -> NodeClient? {
        let controller = roster[name]
        let isOurs = await controller?.belongsHere == true
        if isOurs, await controller?.record != nil { return nil }
        // What this node has not read lately another one may know.
        let found = try await machine(name)
        guard let owner = found.owner else {
            if isOurs { return nil }
            throw error(.unreachable, "Cannot determine the owner of \(name): \(found.note ?? "the shared disk cannot be read.")")
        }
        if owner == node { return nil }
        guard let client = peers.client(of: owner) else {
            throw error(.refused, "\(owner) owns \(name), but is not in the node list of this node.")
        }
        // A process is known only to an owner that answers.
        guard found.state != .unknown || found.processID != nil else {
            throw error(.unreachable, "\(owner) owns \(name) and does not respond. Check the node and the cluster network.")
        }
        return client
    }
}

// MARK: What operators order

extension MachineService: MachineOperations {
    public func nodes() async throws(APIError) -> [NodeStatus] { try await nodeStatuses() }
    public func machines() async throws(APIError) -> [VMStatus] { await machineStatuses() }
    public func disks() async throws(APIError) -> [SharedDiskStatus] { try await allocator.disks() }

    public func machine(_ name: VMName) async throws(APIError) -> VMStatus {
        if let controller = roster[name], await controller.isOwned { return await controller.status.with(registry.state) }
        if let found = await machineStatus(of: name) { return found }
        throw error(.notFound, "There is no VM \(name). See: apus vm list")
    }

    public func createMachine(_ request: CreateMachineRequest) async throws(APIError) -> VMStatus {
        try await requireQuorum(to: "create a VM")
        // Only its owner can keep the other machine as it is meanwhile.
        if let source = request.copyOf, let owner = try await remoteOwner(of: source) { return try await owner.createMachine(request) }
        _ = try await maker.create(request)
        return try await machine(request.definition.name)
    }

    public func deleteMachine(_ name: VMName, purges: Bool = false) async throws(APIError) {
        try await requireQuorum(to: "delete a VM")
        // Nobody wants it any more.
        if await maker.cancel(name), roster[name] == nil { return }
        if try await cancelImport(of: name) { return }
        guard let owner = try await remoteOwner(of: name) else {
            return try await Deletion.delete(controller(of: name), purges ? .purge : .keep)
        }
        let id = await registry.state?.machines[name]?.machine.definition.id
        try await owner.call(purges ? Endpoints.purgeMachine : Endpoints.deleteMachine, name)
        // The owner can apply the deletion before this node does. The next request of the client must see it.
        if let id, await !registry.wait(within: .seconds(10), until: { await registry.state?.machine(withID: id) == nil }) {
            throw error(.timeout, "\(name) was deleted, but \(node) has not received the change yet. See: apus cluster status")
        }
    }

    public func startMachine(_ name: VMName) async throws(APIError) -> VMStatus {
        try await requireQuorum(to: "start a VM")
        try await placeIfNew(name)
        defer { pendingStarts.nodes.withLock { $0[name] = nil } }
        try await leavePausedNode(name)
        if let owner = try await remoteOwner(of: name) { return try await owner.startMachine(name) }
        if try await controller(of: name).start() { return try await machine(name) }
        return try await awaitStartElsewhere(name)
    }

    public func stopMachine(_ name: VMName, force: Bool) async throws(APIError) -> VMStatus {
        if let owner = try await remoteOwner(of: name) { return try await owner.stopMachine(name, force: force) }
        try await controller(of: name).stop(force: force)
        return try await machine(name)
    }

    public func changeMachine(_ name: VMName, _ request: ChangeMachineRequest) async throws(APIError) -> VMStatus {
        try await requireQuorum(to: "change a VM")
        var request = request
        if let policy = request.policy { request.policy = try await validated(policy, of: name) }
        if let owner = try await remoteOwner(of: name) { return try await owner.changeMachine(name, request) }
        try await Reconfiguration.apply(controller(of: name), request)
        return try await machine(request.definition.name)
    }

    func previewChange(of vm: any ManagedVM, named name: VMName, _ request: ChangeMachineRequest) async throws -> DefinitionPreview {
        var request = request
        if let policy = request.policy { request.policy = try await validated(policy, of: name) }
        return try await Reconfiguration.preview(vm, request)
    }

    // MARK: Moving

    /// Predicts a migration on the node that owns the VM.
    package func planMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationPlan {
        try await requireQuorum(to: "migrate a VM")
        if let owner = try await remoteOwner(of: order.vm) { return try await owner.planMigration(order) }
        return try await MigrationPreflight.plan(controller(of: order.vm), order)
    }

    public func startMigration(_ order: MigrationOrder) async throws(APIError) -> MigrationStatus {
        if let problem = order.reasonProblem { throw error(.invalid, problem) }
        try await requireQuorum(to: "migrate a VM")
        if let owner = try await remoteOwner(of: order.vm) { return try await owner.startMigration(order) }
        return try await controller(of: order.vm).migrate(order)
    }

    public func followMigration(_ id: UUID) async throws(APIError) -> AsyncThrowingStream<MigrationStatus, any Error> {
        if let runner = tools.departures[id] { return await runner.follow() }
        if let move = tools.siteMoves.first(where: { $0.id == id }) { return move.follow() }
        if await recoveringMigrations().contains(where: { $0.id == id }) {
            throw error(.unreachable, "The node service on \(node) has restarted and is recovering the migration.")
        }
        if let record = tools.departures.history.record(id) { return Followers.over(record.asStatus) }
        let tasks = await peers.askAll { (peer) async throws(APIError) in try await peer.call(Endpoints.ownTask, id).task }
        for case (let peer, .success(let task)) in tasks where task.kind == .migration {
            if let client = peers.client(of: peer) { return try await client.followMigration(id) }
        }
        // A node that does not respond can be the source.
        for case .failure(let failure) in tasks.values where failure.code != .notFound { throw failure }
        throw error(.notFound, "No node has a record of migration \(id). See: apus migration list")
    }

    public func migrations() async throws(APIError) -> [MigrationStatus] {
        let theirs = await peers.answers { (peer) async throws(APIError) in try await peer.ownMigrations() }
        let all = try await ownMigrations() + theirs.values.joined()
        return all.sorted { ($0.record?.startedAt ?? .distantFuture) > ($1.record?.startedAt ?? .distantFuture) }
    }

    // MARK: Deleted machines

    public func deletedMachines() async throws(APIError) -> [DeletedMachineStatus] {
        try registry.requireCluster()
        return (await registry.state?.deletedMachines ?? []).reversed().filter { $0.isDiscarded != true }.map { deleted in
            var status = DeletedMachineStatus(
                definition: deleted.machine.definition, deletedAt: deleted.deletedAt.date, deletedBy: deleted.deletedBy,
                byteCount: deleted.machine.namedExtents.reduce(0) { $0 + $1.extent.byteCount })
            status.isReplacedByRestore = deleted.isReplacedByRestore
            (status.keptUntil, status.isExpired) = (deleted.retention?.until.date, deleted.isExpired ? true : nil)
            return status
        }
    }

    public func restoreMachine(_ id: UUID, _ request: RestoreMachineRequest) async throws(APIError) -> VMStatus {
        try await requireQuorum(to: "restore a VM")
        guard let state = await registry.state, let own = registry.nodeID,
            let deleted = state.deletedMachines?.first(where: { $0.machine.definition.id == id })
        else { throw error(.notFound, "This VM cannot be undeleted. See: apus vm list --deleted") }
        let name = request.name ?? deleted.machine.name
        let definition = deleted.machine.definition
        let others = state.machines.values.map(\.machine)
        // The UUID is unambiguous when several deleted VMs had the same name.
        let advice = "apus vm restore \(id.uuidString.lowercased()) --as NEW-NAME"
        guard state.machines[name] == nil else {
            throw error(.refused, "A VM named \(name) already exists. Restore the deleted VM under another name: \(advice)")
        }
        if name == definition.name, let conflict = macConflict(of: definition, among: others) {
            throw error(
                .refused,
                "VM \(conflict.other) uses the MAC address \(conflict.address) of the deleted VM \(name). "
                    + "Restore \(name) under another name, which gives it a new MAC address: \(advice)")
        }
        let command = ClusterCommand.restoreMachine(
            id: id, name: name, owner: own, macAddresses: replacementMACAddresses(for: definition, among: others),
            displayName: request.displayName)
        do {
            try await Job.completing(Endpoints.restoreMachine.description, subject: name) {
                try await registry.settle([command] + state.addressChecks(of: name), if: [], requestedBy: requester) {
                    $0.machines[name]?.machine.definition.id == id
                }
            }
        } catch { throw translate(error, while: "Restoring \(name)") }
        if name != definition.name { await renameExtents(of: name) }
        await follower.takeUp(name)
        return try await machine(name)
    }

    public func discardMachine(_ id: UUID) async throws(APIError) { try await allocator.purge(id) }

    // MARK: Where machines run

    public func setPolicy(of name: VMName, _ policy: MachinePolicy, expecting revision: Revision? = nil) async throws(APIError) -> VMStatus
    {
        try await requireQuorum(to: "change a VM")
        let (policy, preconditions) = (try await validated(policy, of: name), SettingsKey.policy(vm: name).expecting(revision))
        do {
            try await registry.settle([.setPolicy(machine: name, policy: policy)], if: preconditions, requestedBy: requester) {
                $0.machines[name]?.policy ?? MachinePolicy() == policy
            }
        } catch { throw translate(error, while: "Changing the policy of \(name)") }
        return try await machine(name)
    }

    /// Checks a policy, and returns it in the form that the log stores.
    private func validated(_ policy: MachinePolicy, of name: VMName) async throws(APIError) -> MachinePolicy {
        if let mistake = policy.mistake { throw error(.invalid, mistake) }
        let state = try await registry.loadedState(on: node)
        guard let inLog = state.machines[name] else { throw error(.notFound, "There is no VM \(name). See: apus vm list") }
        // Nodes that were evicted since an older version wrote it; nobody has asked for them now.
        let former = Set((inLog.policy?.possibleOwners ?? []) + (inLog.policy?.preferredOwners ?? []))
        var policy = policy
        policy.forget { former.contains($0) && state.node(named: $0) == nil }
        if let stranger = (policy.possibleOwners + policy.preferredOwners).first(where: { state.node(named: $0) == nil }) {
            throw error(.invalid, "There is no node \(stranger) in the cluster. See: apus node list")
        }
        if policy.startAfter?.isEmpty == true { policy.startAfter = nil }
        if policy.isExcludedFromBalancing == false { policy.isExcludedFromBalancing = nil }
        return policy
    }

    public func balance() async throws(APIError) -> [BalanceMove] {
        guard let state = await registry.state else {
            throw error(.refused, "Cannot balance VMs: the cluster configuration is not available on \(node).")
        }
        return ClusterRules.balance(state.machines.values, on: try await factsOfTakers(in: state), ruleSets: state.ruleSets ?? [:])
    }

    public func openChannel(
        _ kind: MachineChannelKind, of name: VMName, isPassedOn: Bool
    ) async throws(APIError) -> any MachineChannel {
        if let owner = try await remoteOwner(of: name) {
            guard !isPassedOn else { throw error(.refused, "\(name) is being transferred to another node. Try again in a moment.") }
            return try await owner.openChannel(kind, of: name, isPassedOn: true)
        }
        return try await controller(of: name).openChannel(kind)
    }
}
