import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import NodeContext
import NodeStorage
import QEMU
import VMDefinitions

/// Machines come and go.
///
/// In between they are incomplete: known to the cluster with their room, and not to be started. So whatever breaks off, an order, a service
/// or a node, is seen, and what is left is taken apart by the owner.
package actor MachineMaker: MachinePart {
    package nonisolated let tools: MachineTools
    /// Machines that are being made here.
    package var creations: [VMName: Job] {
        Dictionary(tools.environment.jobs.running(.creation).map { (VMName(unchecked: $0.summary.subject), $0) }) { first, _ in first }
    }

    init(tools: MachineTools) { self.tools = tools }

    /// Begins a machine, and waits until it is made. That goes on when whoever asked is gone.
    func create(_ request: CreateMachineRequest) async throws(APIError) -> VMStatus {
        let name = request.definition.name
        let images = try MachineImages.paths(request, on: node)
        guard images.isEmpty || request.copyOf == nil else {
            throw error(.invalid, "\(name) cannot be created both as a clone and from images. Specify either a source VM or images.")
        }
        do { try DefinitionRules.check(request.definition, mayLackSizes: !images.isEmpty || request.copyOf != nil) } catch {
            throw self.error(.invalid, "\(error)")
        }
        return try await begin(name, request.definition.id) { (progress) async throws(APIError) in
            guard let source = request.copyOf else {
                // The checks precede the unpacking of images, which can take minutes.
                try await self.check(request.definition)
                let sources = try await self.open(images, request.originals ?? [:], progress)
                return try await self.execute(sources.isEmpty ? .blank : .images(sources), request, progress)
            }
            return try await self.clone(source, request, progress)
        }
    }

    /// Creates a VM from a plan whose sources are open, and waits until it exists.
    package func create(_ request: CreateMachineRequest, from plan: CreationPlan) async throws(APIError) {
        try await checkIsNew(request.definition)
        _ = try await begin(request.definition.name, request.definition.id) { (progress) async throws(APIError) in
            try await self.execute(plan, request, progress)
        }
    }

    /// - Parameter id: The machine's.
    package func begin(
        _ name: VMName, _ id: UUID, _ work: @escaping @Sendable (DiskProgress) async throws(APIError) -> VMStatus
    ) async throws(APIError) -> VMStatus {
        // From here to the entry in `creations` nobody else comes in.
        if let known = creations[name]?.detail as? DiskProgress {
            throw error(.refused, "\(name) is already being created by an earlier request. \(known.note) See: apus vm show \(name)")
        }
        let progress = DiskProgress()
        let job = Job(
            .creation, id: id, kind: .creation, subject: name.rawValue, title: "Creating \(name)",
            operation: Endpoints.createMachine.description, detail: progress)
        job.observe { progress.progress }
        tools.environment.jobs.start(job) { try await work(progress) }
        return try await job.value()
    }

    /// Ends one that nobody wants any more.
    ///
    /// - Returns: Whether there was one.
    package func cancel(_ name: VMName) async -> Bool {
        guard let creation = creations[name] else { return false }
        creation.cancel(by: requester)
        await creation.join()
        return true
    }

    private func check(_ definition: VMDefinition) async throws(APIError) {
        try await checkIsNew(definition)
        try await checkTrunks(of: definition)
    }

    private func clone(_ source: VMName, _ request: CreateMachineRequest, _ progress: DiskProgress) async throws(APIError) -> VMStatus {
        guard let controller = roster[source] else { throw error(.notFound, "VM \(source) is no longer on \(node).") }
        return try await CloneSource.whileCopied(controller) { (original) async throws(APIError) in
            try await self.check(request.definition)
            let disks = try await self.disks(of: original, for: request.definition)
            return try await self.execute(.clone(disks, of: original, controller: controller), request, progress)
        }
    }

    /// Completes the definition, allocates the VM and fills its disks. It runs in the job of ``begin(_:_:_:)``.
    ///
    /// - Parameter encryption: The format of a staging VM. By default, the allocator chooses it.
    func execute(
        _ plan: CreationPlan, _ request: CreateMachineRequest, _ progress: DiskProgress, encryption: VMEncryption? = nil
    ) async throws(APIError) -> VMStatus {
        let definition = try await definition(for: request.definition, plan)
        let thinRoom = try await thinAllocations(for: definition, plan.sources)
        var allocation = AllocationRequest(definition: definition, volume: request.volume, owner: node, thinRoom: thinRoom)
        allocation.requiresUniqueIPAddresses = request.requiresUniqueIPAddresses
        allocation.encryption = encryption
        var machine = try await allocator.allocate(allocation)
        // The configuration has it in the step in which the machine becomes complete.
        machine.origin = plan.origin
        return try await complete(machine, progress, awaitsPlacement: request.startsOnBestNode, importID: plan.importID) {
            [machine] () async throws in
            if case .testCopy(_, _, let replica, let rehearsal) = plan {
                let change = ReplicationChange.createTest(original: replica, rehearsal: rehearsal)
                try await self.registry.settle(.changeReplication(vm: machine.definition.id, change: change), requestedBy: nil) {
                    $0.machines[machine.name]?.replication?.role == .test
                }
            }
            try await self.fill(machine, from: plan, progress)
        }
    }

    /// Adds the settings that the request leaves to the cluster.
    private func definition(for requested: VMDefinition, _ plan: CreationPlan) async throws(APIError) -> VMDefinition {
        var definition = await withKnownFilters(requested, guardsNewAdapters: !plan.isCopy || plan.original != nil)
        switch plan {
        case .replica: break
        case .clone, .backup, .testCopy: definition = definition.withHostDevices(of: nil)
        case .importing where definition.hasHostDevices:
            throw error(.invalid, "An import cannot assign PCI or USB devices. Assign them after the import. See: apus vm set --help")
        case .blank, .images, .importing:
            if let problem = await registry.state?.assignmentProblem(in: definition, replacing: nil) { throw error(.invalid, problem) }
        }
        if let source = plan.original?.definition {
            definition = await (registry.state ?? ClusterState()).definition(definition, clonedFrom: source, Requester.consent)
        }
        if !plan.isCopy, let problem = definition.windowsAccountProblem(replacing: nil) { throw error(.invalid, problem) }
        if !plan.isCopy { try await requireFaultTolerance(for: definition) }
        // A copy keeps the names of missing rule sets, and cannot start until they exist.
        if !plan.isCopy, let problem = await registry.state?.unknownRuleSetProblem(in: definition, replacing: nil) {
            throw error(.invalid, problem)
        }
        definition = try await addingDrivers(to: choosingProcessor(definition), hasSystem: !plan.sources.isEmpty || plan.importID != nil)
        definition = try MachineImages.fit(definition, to: plan.sources.mapValues(\.byteCount), on: node)
        definition.hotAdded = nil
        if definition.isTemplate == false { definition.isTemplate = nil }
        if let original = plan.original, original.encryption != nil {
            guard definition.isEncrypted != false else {
                throw error(
                    .invalid,
                    "\(original.name) is encrypted, so its clones are encrypted too. Omit encrypted, and afterward run: "
                        + "apus vm decrypt \(definition.name)")
            }
            definition.isEncrypted = true
        }
        // The guest of a clone or a restored VM expects the same PCI addresses.
        let previous = plan.previousDefinition(of: requested)
        definition.resolvePCILayout(default: previous == nil ? .bridge : previous?.pciLayout)
        guard definition.hasSecureBoot, plan.variables == nil else { return definition }
        // A clone has the variables of its original.
        if let original = plan.original, !requested.requestsSecureBoot(after: original.definition) {
            definition.secureBootKeys = original.definition.secureBootKeys
            do { definition = try await withEnforceableSecureBoot(definition, variablesOf: original) } catch {
                throw translate(error, while: "Reading the UEFI variables of \(original.name)")
            }
        } else {
            definition.secureBootKeys = .of2023
        }
        return definition
    }

    /// Adds an allocated VM to this node, fills its disks, and marks it as complete.
    package func complete(
        _ machine: VirtualMachine, _ progress: DiskProgress, awaitsPlacement: Bool? = nil, importID: UUID? = nil,
        fill: @Sendable () async throws -> Void
    ) async throws(APIError) -> VMStatus {
        let stored = StoredMachine(machine: machine, shouldRun: false, isConfirmed: true, awaitsPlacement: awaitsPlacement)
        let controller = VMController(stored, making: progress, tools: tools)
        try await controller.make(importID: importID, fill)
        return await controller.status
    }

    /// How much each thin disk needs, by name; nil where there are none.
    private func thinAllocations(for definition: VMDefinition, _ sources: [String: DiskSource]) async throws(APIError) -> [String: UInt64]?
    {
        let thin = definition.disks.filter { $0.isThin == true }
        guard !thin.isEmpty else { return nil }
        var room: [String: UInt64] = [:]
        for disk in thin {
            if case .disk(let original)? = sources[disk.name], let image = original.thinImage {
                // The allocation of the original already includes a reserve.
                room[disk.name] = max(image.room.byteCount, ThinRoom.first(for: disk.byteCount))
                continue
            }
            do { room[disk.name] = try await ThinRoom.first(for: disk.byteCount, used: sources[disk.name]?.thinByteCount() ?? 0) } catch {
                throw translate(error, while: "Calculating the space that \(definition.name) needs")
            }
        }
        return room
    }

    package func checkIsNew(_ definition: VMDefinition) async throws(APIError) {
        let name = definition.name
        let others = await configuredMachines
        if let same = others.first(where: { $0.name == name }) {
            throw error(
                .refused,
                same.isIncomplete
                    ? "\(name) is already being created or deleted. See: apus vm show \(name)"
                    : "A VM named \(name) already exists. Choose another name.")
        }
        if let other = others.first(where: { $0.definition.id == definition.id }) {
            throw error(
                .refused, "VM \(other.name) already has the UUID \(definition.id). Omit uuid to generate a new one.")
        }
        if let obstacle = await registry.state?.deletedVMObstacle(toUsing: definition.id) { throw error(.refused, obstacle) }
        if let conflict = macConflict(of: definition, among: others) { throw error(.refused, "\(conflict)") }
    }

    /// - Parameters:
    ///   - images: Each the path of a file, or the name of an image that the cluster keeps.
    ///   - originals: As of ``CreateMachineRequest/originals``.
    private func open(
        _ images: [String: String], _ originals: [String: OriginalDisk], _ progress: DiskProgress
    ) async throws(APIError) -> [String: DiskSource] {
        var sources: [String: DiskSource] = [:]
        for (disk, image) in images.sorted(by: { $0.key < $1.key }) {
            let source: DiskSource
            do {
                if image.hasPrefix("/") {
                    source = .file(
                        try await DiskImage.open(
                            image, checksum: try originals[disk]?.fileChecksum(on: node), unpackingIn: configuration.directories.state
                        ) { progress.note(unpacked: $0) })
                } else {
                    source = try await storedImage(named: image)
                }
            } catch { throw error as? APIError ?? self.error(.invalid, "\(error)") }
            try originals[disk]?.check(source.byteCount, of: image, for: disk, on: node)
            sources[disk] = source
        }
        return sources
    }

    private func disks(of machine: VirtualMachine, for definition: VMDefinition) async throws(APIError) -> [String: DiskSource] {
        var sources: [String: DiskSource] = [:]
        for disk in machine.definition.disks where definition.disks.contains(where: { $0.name == disk.name }) {
            do {
                let source = try await storage.open(disk, of: machine)
                // The snapshots of a template can hold the identity and the secrets that were removed from the guest.
                sources[disk.name] = machine.definition.isTemplate == true ? .content(of: source) : .disk(source)
            } catch { throw translate(error, while: "Copying \(machine.name)") }
        }
        return sources
    }

    /// Creates the disks and the UEFI variables of an allocated VM, and writes their content.
    package func fill(_ machine: VirtualMachine, from plan: CreationPlan, _ progress: DiskProgress) async throws {
        var sources = plan.origin == nil ? plan.sources : [:]
        let created = machine.definition.disks.filter { $0.isThin == true || sources[$0.name]?.overwritesDisk != true }
        let zeroedBytes = created.filter { $0.isThin != true }.reduce(0) { $0 + machine.room(of: $1.name) }
        progress.begin(total: sources.values.reduce(zeroedBytes) { $0 + $1.byteCount })
        for disk in machine.definition.disks { try await storage.format(machine.location(of: disk.name)) }
        for var disk in created {
            // QEMU copies only between images of the same size. A larger clone grows at its first start.
            if let copied = plan.original?.definition.disks.first(where: { $0.name == disk.name }) { disk.byteCount = copied.byteCount }
            try await storage.open(disk, of: machine).create(temporaryDirectory: configuration.directories.state) {
                progress.advance(to: $0)
            }
            if disk.isThin != true { progress.endStep(of: machine.room(of: disk.name)) }
        }
        let variables = try await createFirmwareVariables(of: machine)
        if case .clone(_, _, let controller) = plan, try await CloneSource.copyRunning(controller, to: machine, progress) { sources = [:] }
        for disk in machine.definition.disks {
            guard let source = sources[disk.name] else { continue }
            try await storage.open(disk, of: machine).fill(from: source) { progress.advance(to: UInt64($0 * Double(source.byteCount))) }
            progress.endStep(of: source.byteCount)
        }
        if let variables { try await fill(variables, of: machine.definition, from: plan) }
    }

    private func fill(_ bytes: any ImageBytes, of definition: VMDefinition, from plan: CreationPlan) async throws {
        var theirs: (any ImageBytes)?
        if let original = plan.original { theirs = try await openFirmwareVariables(of: original) }
        if let theirs, plan.original?.definition.isTemplate == true {
            // The TPM state follows the variables. It stays empty, so that each VM generates its own keys.
            try await bytes.write(theirs.read(at: 0, count: Int(MachineTPM.stateOffset)), at: 0)
        } else if let theirs {
            try await bytes.copy(theirs, isBlank: true)
        } else if let kept = plan.variables {
            try await bytes.write(Array(kept.prefix(Int(bytes.byteCount))), at: 0)
        } else {
            try await writeFirmwareVariables(to: bytes, of: definition)
        }
        try await bytes.synchronize()
        if let original = plan.original, let change = SecureBootChange(from: original.definition, to: definition) {
            try await apply(change, toVariablesIn: bytes)
        }
    }
}
