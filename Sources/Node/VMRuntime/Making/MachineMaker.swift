import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import Logging
import Membership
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
            try await self.make(request, images, progress)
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

    private func make(
        _ request: CreateMachineRequest, _ images: [String: String], _ progress: DiskProgress
    ) async throws(APIError) -> VMStatus {
        guard let source = request.copyOf else { return try await make(request, images, nil, progress) }
        guard let original = roster[source] else { throw error(.notFound, "VM \(source) is no longer on \(node).") }
        // Until all of it is copied it stays as it is.
        return try await CloneSource.whileCopied(original) { (machine) async throws(APIError) in
            try await self.make(request, images, (original, machine), progress)
        }
    }

    /// - Parameters:
    ///   - images: What its disks begin with, by disk.
    ///   - original: The machine that it is a copy of.
    private func make(
        _ request: CreateMachineRequest, _ images: [String: String], _ original: (controller: any VMHandle, machine: VirtualMachine)?,
        _ progress: DiskProgress
    ) async throws(APIError) -> VMStatus {
        // Before images are unpacked.
        try await checkIsNew(request.definition)
        try await checkTrunks(of: request.definition)
        let sources =
            if let original { try await disks(of: original.machine, for: request.definition) } else {
                try await open(images, request.originals ?? [:], progress)
            }
        return try await make(request, from: sources, original, nil, progress)
    }

    /// - Parameters:
    ///   - sources: What its disks begin with, by disk.
    ///   - original: The machine that it is a copy of.
    ///   - parts: Of the backup that it is made of.
    ///   - importID: The import that fills the disks afterward, and completes the VM.
    package func make(
        _ request: CreateMachineRequest, from sources: [String: DiskSource],
        _ original: (controller: any VMHandle, machine: VirtualMachine)?, _ parts: BackupParts?, _ progress: DiskProgress,
        importID: UUID? = nil
    ) async throws(APIError) -> VMStatus {
        try requireCluster(forHardwareOf: await withKnownFilters(request.definition))
        let complete = try await addingDrivers(
            to: try await choosingProcessor(await withKnownFilters(request.definition)), hasSystem: !sources.isEmpty || importID != nil)
        var definition = try MachineImages.fit(complete, to: sources.mapValues(\.byteCount), on: node)
        definition.hotAdded = nil
        if definition.isTemplate == false { definition.isTemplate = nil }
        try await choosePCILayout(of: &definition, copying: parts == nil ? original?.machine.definition : request.definition)
        // A copy has the variables of its original.
        if definition.hasSecureBoot, parts?.variables == nil {
            if let original, !request.definition.requestsSecureBoot(after: original.machine.definition) {
                definition.secureBootKeys = original.machine.definition.secureBootKeys
            } else {
                definition.secureBootKeys = await newestKeys
            }
        }
        let thinRoom = try await self.thinRoom(for: definition, sources)
        var allocation = AllocationRequest(definition: definition, volume: request.volume, owner: node, thinRoom: thinRoom)
        allocation.requiresUniqueIPAddresses = request.requiresUniqueIPAddresses
        var machine = try await allocator.allocate(allocation)
        // The configuration has it in the step in which the machine becomes complete.
        machine.origin = parts?.origin
        return try await self.complete(machine, progress, awaitsPlacement: request.startsOnBestNode, importID: importID) {
            [machine] () async throws in
            if let replica = parts?.testOf {
                let command = ClusterCommand.changeReplication(
                    vm: machine.definition.id, change: .createTest(original: replica, rehearsal: parts?.rehearsal))
                try await self.registry.settle(command, requestedBy: nil) { $0.machines[machine.name]?.replication?.role == .test }
            }
            try await self.fill(machine, machine.origin == nil ? sources : [:], original, parts?.variables, progress)
        }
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
    private func thinRoom(for definition: VMDefinition, _ sources: [String: DiskSource]) async throws(APIError) -> [String: UInt64]? {
        let thin = definition.disks.filter { $0.isThin == true }
        guard !thin.isEmpty else { return nil }
        try registry.requireReplication(
            or: error(.invalid, "Thin disks are not supported with a fixed list of nodes, because disks cannot grow. Omit thin."))
        var room: [String: UInt64] = [:]
        for disk in thin {
            do { room[disk.name] = try await sources[disk.name]?.thinRoom(for: disk) } catch {
                throw translate(error, while: "Calculating the space that \(definition.name) needs")
            }
        }
        return room
    }

    package func checkIsNew(_ definition: VMDefinition) async throws(APIError) {
        let name = definition.name
        let others = await machineStatuses().map(\.machine)
        if let same = others.first(where: { $0.name == name }) {
            throw error(
                .refused,
                same.isIncomplete == true
                    ? "\(name) is already being created or deleted. See: apus vm show \(name)"
                    : "A VM named \(name) already exists. Choose another name.")
        }
        if let other = others.first(where: { $0.definition.id == definition.id }) {
            throw error(
                .refused, "VM \(other.name) already has the UUID \(definition.id). Omit uuid to generate a new one.")
        }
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
                    source = .stored(try await storedImage(named: image))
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
                sources[disk.name] = machine.definition.isTemplate == true ? .template(source) : .disk(source)
            } catch { throw translate(error, while: "Copying \(machine.name)") }
        }
        return sources
    }

    /// Zeros everywhere, then what the machine begins with.
    ///
    /// - Parameter kept: The UEFI variables of its backup.
    package func fill(
        _ machine: VirtualMachine, _ sources: [String: DiskSource], _ original: (controller: any VMHandle, machine: VirtualMachine)?,
        _ kept: [UInt8]?, _ progress: DiskProgress
    ) async throws {
        // Of a thin disk nothing is read that was not written.
        let thin = machine.definition.disks.filter { $0.isThin == true }
        let extents =
            machine.definition.disks.filter { $0.isThin != true && sources[$0.name]?.overwritesDisk != true }.compactMap {
                machine.extents[$0.name]
            }
            + (machine.firmwareVariables.map { [$0] } ?? [])
        progress.begin(total: extents.reduce(0) { $0 + $1.byteCount } + sources.values.reduce(0) { $0 + $1.byteCount })
        for extent in extents {
            try await storage.clear(extent) { progress.advance(to: $0) }
            progress.endStep(of: extent.byteCount)
        }
        for disk in thin {
            let image = ThinImage(in: try await storage.bytes(of: machine.extents(of: disk.name)))
            // One that is larger than what is copied grows at its first start.
            let copied = original?.machine.definition.disks.first { $0.name == disk.name }?.byteCount
            try await image.make(byteCount: copied ?? disk.byteCount, in: configuration.directories.state)
        }
        var sources = sources
        if let original, try await CloneSource.copyRunning(original.controller, to: machine, progress) {
            for disk in original.machine.definition.disks { sources[disk.name] = nil }
        }
        for (disk, source) in sources.sorted(by: { $0.key < $1.key }) {
            guard let extent = machine.extents[disk] else { continue }
            let bytes = try await storage.bytes(of: [extent])
            let note = { @Sendable (fraction: Double) in progress.advance(to: UInt64(fraction * Double(source.byteCount))) }
            if thin.contains(where: { $0.name == disk }) {
                try await source.write(to: ThinImage(in: bytes), progress: note)
            } else {
                try await source.write(to: bytes, progress: note)
            }
            progress.endStep(of: source.byteCount)
        }
        guard let variables = machine.firmwareVariables else { return }
        if let theirs = original?.machine.firmwareVariables, original?.machine.definition.isTemplate == true {
            // The TPM state follows the variables. It stays empty, so that each VM generates its own keys.
            let bytes = try await storage.bytes(of: [variables])
            try await bytes.write(storage.bytes(of: [theirs]).read(at: 0, count: Int(MachineTPM.stateOffset)), at: 0)
            try await bytes.synchronize()
        } else if let theirs = original?.machine.firmwareVariables {
            try await storage.bytes(of: [variables]).copy(storage.bytes(of: [theirs]), isBlank: true)
        } else if let kept {
            let bytes = try await storage.bytes(of: [variables])
            try await bytes.write(Array(kept.prefix(Int(bytes.byteCount))), at: 0)
            try await bytes.synchronize()
        } else {
            try await writeFirmwareVariables(to: variables, of: machine.definition)
        }
        if let original, let change = await secureBootChange(from: original.machine.definition, to: machine.definition) {
            try await apply(change, toVariablesIn: variables)
        }
    }
}
