import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import VMDefinitions
import VMMigration
import VMProcess

/// Changes the definition of a VM. What a running VM cannot apply takes effect at its next start.
///
/// The whole change is written to the cluster configuration first, and ``VMHandle/followDefinition()`` then applies it to QEMU. Reconciliation
/// can therefore finish a change that was interrupted.
package enum Reconfiguration {
    static func apply(_ vm: isolated some VMHandle, _ request: ChangeMachineRequest) async throws(APIError) {
        let entry = await vm.registry.state?.machines[vm.name]
        let keepsStandby = entry?.keepsStandby(whenChangedTo: request.definition) == true
        let operation: VMOperation = entry?.machine.definition.isTemplate == true ? .editTemplate : keepsStandby ? .editMetadata : .change
        try await vm.withOperationLock(for: operation, while: "Changing \(vm.name)") {
            try await carryOut(vm, request, isMetadataOnly: keepsStandby)
        }
    }

    /// Runs the checks of a change. It takes no lock, so the result can be outdated.
    static func preview(_ vm: isolated some VMHandle, _ request: ChangeMachineRequest) async throws -> DefinitionPreview {
        let (transaction, wanted, _) = try await prepare(vm, request, isMetadataOnly: false)
        var result = wanted
        result.spelledName = request.definition.spelledName
        let changes = result.differences(from: transaction.original.planned ?? transaction.original.machine.definition)
        return DefinitionPreview(changes: changes, needsRestart: transaction.change.later != nil)
    }

    private static func carryOut(_ vm: isolated some VMHandle, _ request: ChangeMachineRequest, isMetadataOnly: Bool) async throws {
        let name = vm.name
        let (transaction, wanted, consent) = try await prepare(vm, request, isMetadataOnly: isMetadataOnly)
        if transaction.name != name { try reserve(transaction.name, for: vm) }
        defer { if transaction.name != name { vm.roster.release(transaction.name) } }
        let machine = try await allocateSpace(vm, for: wanted, transaction.original.machine)
        try Task.checkCancellation()
        // A cancellation must not interrupt the commit or its rollback.
        try await toItsEnd { try await commit(vm, transaction, machine, consent) }
    }

    /// Completes and checks the requested definition. It changes nothing.
    private static func prepare(
        _ vm: isolated some VMHandle, _ request: ChangeMachineRequest, isMetadataOnly: Bool
    ) async throws -> (VMTransaction, wanted: VMDefinition, LossConsent) {
        let name = vm.name
        let state = try await vm.registry.loadedState(on: vm.node)
        guard let inLog = state.machines[name] else { throw vm.error(.notFound, "There is no VM \(name). See: apus vm list") }
        let current = inLog.machine.definition
        // The operation was selected before the lock was acquired.
        let isOvertaken = isMetadataOnly && (inLog.planned != nil || !current.differsOnlyInMetadata(from: request.definition))
        let expected = inLog.planned ?? current
        if isOvertaken || request.basis ?? expected != expected {
            throw vm.error(.refused, "\(name) was changed by another request. Review its settings and try again. See: apus vm show \(name)")
        }
        if let obstacle = current.encryptionObstacle(toBecoming: request.definition) { throw vm.error(.invalid, obstacle) }
        if let problem = state.unknownRuleSetProblem(in: request.definition, replacing: current) { throw vm.error(.invalid, problem) }
        if let problem = request.definition.windowsAccountProblem(replacing: inLog.planned ?? current) { throw vm.error(.invalid, problem) }
        if let problem = state.assignmentProblem(in: request.definition, replacing: inLog.planned ?? current) {
            throw vm.error(.invalid, problem)
        }
        let filtered = await vm.withKnownFilters(
            request.definition.matching(inLog.machine.encryption), existing: (inLog.planned?.interfaces ?? []) + current.interfaces)
        var wanted = try await vm.choosingProcessor(filtered, current: inLog.planned ?? current)
        // A rename is a separate command.
        if wanted.name != name { wanted.spelledName = current.spelledName }
        wanted.resolvePCILayout(current: current, pending: inLog.planned)
        let earlier = [inLog.planned, current].compactMap { $0 }
        wanted = wanted.keepingPlaces(of: current, earlier[0])
        for (index, disk) in wanted.disks.enumerated() where disk.isThin == nil {
            wanted.disks[index].isThin = inLog.machine.storedDisk(disk.name)?.isThin
        }
        if wanted.hasSecureBoot {
            // Enrolled keys stay enrolled. Keys that are only pending can be dropped.
            wanted.secureBootKeys = wanted.secureBootKeys ?? current.secureBootKeys
            if inLog.machine.firmwareVariables == nil || request.definition.requestsSecureBoot(after: current) {
                wanted.secureBootKeys = .of2023
            } else if !current.hasSecureBoot {
                // A pending change may have enabled Secure Boot explicitly.
                wanted.secureBootKeys = wanted.secureBootKeys ?? inLog.planned?.secureBootKeys
                wanted = try await vm.withEnforceableSecureBoot(wanted, variablesOf: inLog.machine)
            } else if wanted.secureBoot == nil, request.definition.secureBoot == true, wanted.secureBootKeys == nil,
                try await vm.secureBootState(of: inLog.machine) == .noKeys
            {
                // An earlier release showed Secure Boot without keys, and this request asks for it.
                wanted.secureBootKeys = .of2023
            }
        }
        if wanted.isTemplate == false { wanted.isTemplate = nil }
        let isActive = vm.process != nil || inLog.isActive
        if let obstacle = current.templateObstacle(toBecoming: wanted, isActive: isActive) { throw vm.error(.refused, obstacle) }
        wanted = state.definition(wanted, stayingFilteredAfter: inLog.protectedDefinition)
        let consent = request.consent(adding: Requester.consent)
        try consent.require(state.losses(redefining: name, as: wanted), on: vm.node)
        try await check(vm, wanted, named: request.definition.name, inLog.machine, isRunning: vm.local != nil)
        try await vm.checkFaultTolerance(of: wanted, replacing: inLog, isRunning: vm.process != nil || inLog.savedState != nil)

        // A saved guest keeps its devices until it boots again.
        let noPlugs = inLog.savedState.map { _ in PluggablePlaces(disks: 0..<0, interfaces: 0..<0) }
        let mayAddMemory = current.maxMemoryMiB != nil && wanted.memoryMiB > current.memoryMiB
        let guestMiB: Int? = mayAddMemory ? try await vm.local?.poller.readTotalMiB(current) : nil
        // An adapter that cannot be unplugged stays filtered too.
        var retagged = current
        retagged.tags = wanted.tags
        let change = DefinitionChange(
            from: state.definition(retagged, stayingFilteredAfter: current), to: wanted,
            plugs: vm.local?.process.plugs(for: current) ?? noPlugs, isSaved: inLog.savedState != nil,
            guestMemoryMiB: guestMiB)
        if vm.local != nil {
            try await requireFreeMemory(vm, change.now.memoryMiB - current.memoryMiB)
            try Passthrough.requirePinnableMemory(vm, change.now.memoryMiB - current.memoryMiB, for: current)
            if change.now.usbDevices != current.usbDevices, let obstacle = await Passthrough.obstacle(vm, to: change.now) {
                throw vm.error(.refused, obstacle)
            }
        }
        if let conflict = inLog.savedStateConflict(with: change.now) { throw vm.error(.refused, conflict) }
        let transaction = VMTransaction(
            of: inLog, change, name: request.definition.name, displayName: request.definition.displayName, policy: request.policy,
            policyRevision: request.policyRevision)
        do { try transaction.check(in: state) } catch { throw vm.error(.refused, "\(error)") }
        return (transaction, wanted, consent)
    }

    private static func requireFreeMemory(_ vm: isolated some VMHandle, _ neededMiB: Int) async throws(APIError) {
        guard neededMiB > 0 else { return }
        let available = try await vm.memory().available
        guard available < neededMiB else { return }
        throw vm.error(
            .refused,
            "Cannot add \(neededMiB) MiB to \(vm.name), because \(vm.node) has \(available) MiB of memory free. "
                + "Add less, or first move the VM to another node: apus vm migrate \(vm.name)")
    }

    /// Applies the change to the log and to QEMU, or to neither. After a failure, only the vCPUs and memory that QEMU has received
    /// remain, and the pending removal of a device that the guest holds.
    private static func commit(
        _ vm: isolated some VMHandle, _ transaction: VMTransaction, _ machine: VirtualMachine, _ consent: LossConsent
    ) async throws {
        let new = transaction.change.now
        let commands = try await vm.guarded(transaction.commands(for: machine), in: vm.registry.loadedState(on: vm.node), with: consent)
        var isCommitted = false
        do {
            // Unplug first: the destination of a migration creates the devices that the configuration lists.
            if let local = vm.local { try await DeviceRemoval.request(vm, missingIn: new, of: machine, from: local) }
            try await adaptVariables(vm, to: new, of: machine)
            let checks = commands.isEmpty ? [] : await vm.registry.state?.addressChecks(of: transaction.name) ?? []
            try await Job.completing(Endpoints.changeMachine.description, subject: transaction.name) {
                try await vm.registry.settle(
                    commands + checks, if: transaction.preconditions, requestedBy: vm.requester,
                    isDone: transaction.isApplied)
            }
            isCommitted = true
            if transaction.redefines {
                try vm.update { $0.machine = machine.redefined(as: new) }
                try await vm.followDefinition()
            }
        } catch {
            vm.local?.invalidateDevices()
            do {
                if !isCommitted { try await DeviceRemoval.rollBack(vm, to: machine, after: error) }
                if isCommitted, let state = await vm.registry.state {
                    if let local = vm.local { try await DeviceRemoval.unplug(vm, missingIn: machine.definition, of: new, from: local) }
                    var restored = machine
                    if let local = vm.local {
                        restored.definition = try await local.monitor.keepingAdditions(of: new, in: machine.definition)
                    }
                    let undo = transaction.rollback(to: restored, in: state)
                    // The rollback can remove what the change has added, including a firewall.
                    let reversal = state.guarding(undo.commands, with: LossConsent(accepting: Protection.allCases))
                    try await vm.registry.settle(reversal, if: undo.preconditions, requestedBy: vm.requester) { [restored] in
                        $0.machines[machine.name]?.machine == restored
                    }
                    try vm.update { $0.machine = restored }
                }
                try await vm.followDefinition()
                if new.hasSecureBoot != machine.definition.hasSecureBoot {
                    try await adaptVariables(vm, to: machine.definition, of: machine.redefined(as: new))
                }
            } catch { vm.log("failed to roll back a change", error, .error) }
            throw error
        }
        if transaction.name != machine.name { await finishRenaming(vm, to: transaction.name) }
    }

    private static func check(
        _ vm: isolated some VMHandle, _ wanted: VMDefinition, named new: VMName, _ machine: VirtualMachine, isRunning: Bool
    ) async throws {
        let current = machine.definition
        guard wanted.id == current.id else {
            throw vm.error(.invalid, "The UUID of \(current.name) is \(current.id) and cannot be changed. Omit uuid, or clone the VM.")
        }
        var renamed = wanted
        renamed.name = new
        do { try DefinitionRules.check(renamed) } catch { throw vm.error(.invalid, "\(error)") }
        try await vm.checkTrunks(of: wanted, current: current)
        for disk in wanted.disks {
            guard let old = machine.storedDisk(disk.name) else { continue }
            if machine.detached?.contains(old) == true, (old.isThin == true) != (disk.isThin == true) || disk.byteCount < old.byteCount {
                throw vm.error(
                    .invalid,
                    "\(current.name) has a detached \(old.isThin == true ? "thin" : "thick") disk \(disk.name) of \(old.byteCount >> 20) MiB. "
                        + "Attach it with that type and size, or delete it first: apus vm delete-disk \(current.name) \(disk.name)")
            }
            if (old.isThin == true) != (disk.isThin == true) {
                throw vm.error(
                    .invalid,
                    "Disk \(disk.name) of \(current.name) is \(old.isThin == true ? "thin" : "thick"). "
                        + "Convert it with: apus vm convert-disks \(current.name) \(old.isThin == true ? "thick" : "thin") --disk \(disk.name)"
                )
            }
            guard disk.byteCount < old.byteCount else { continue }
            throw vm.error(
                .invalid,
                "Disk \(disk.name) of \(current.name) is \(old.byteCount >> 20) MiB and can only grow, because shrinking could "
                    + "destroy guest data. Add a smaller disk and copy the data inside the guest.")
        }
        if new != current.name, isRunning {
            throw vm.error(
                .refused, "\(current.name) cannot be renamed while it is running. Stop it first with: apus vm stop \(current.name)")
        }
        let others = await vm.configuredMachines
        if new != current.name, others.contains(where: { $0.name == new }) {
            throw vm.error(.refused, "A VM named \(new) already exists. Choose another name.")
        }
        if let conflict = macConflict(of: wanted, among: others) { throw vm.error(.refused, "\(conflict)") }
    }

    /// Allocates and zeroes the additional space that the definition needs.
    private static func allocateSpace(
        _ vm: isolated some VMHandle, for wanted: VMDefinition, _ machine: VirtualMachine
    ) async throws -> VirtualMachine {
        var missing = machine.missingRoom(for: wanted)
        let needsVariables = wanted.firmware == .uefi && machine.firmwareVariables == nil
        if needsVariables { missing[VirtualMachine.firmwareVariablesName] = UEFIFirmware().variablesByteCount }
        if needsVariables {
            var marked = machine
            marked.needsInitialVariables = true
            try await vm.commit(marked)
        }
        let grown = missing.isEmpty ? machine : try await vm.allocator.change(.extend(machine: machine.name, disks: missing)).machine
        guard var larger = grown else { throw vm.error(.failed, "Failed to allocate space for \(machine.name).") }
        // Space from an interrupted change is zeroed too, because its content is unknown.
        var unzeroed: [(bytes: any ImageBytes, start: UInt64)] = []
        for disk in wanted.disks {
            let old = machine.storedDisk(disk.name)
            let start = old?.byteCount ?? 0
            guard disk.byteCount > start else { continue }
            if old == nil { try await vm.storage.format(larger.location(of: disk.name)) }
            if disk.isThin != true {
                unzeroed.append((try await vm.storage.content(of: larger.location(of: disk.name)), start))
            } else if old == nil {
                // An existing thin disk is resized when QEMU has opened it.
                try await vm.storage.open(disk, of: larger).create(temporaryDirectory: vm.configuration.directories.state)
            }
        }
        if needsVariables { await vm.tools.departures.pausePoint.wait(at: "variables-allocated") }
        // An interrupted change to UEFI can leave the space for the variables with its previous content.
        var createsVariables = needsVariables
        if !needsVariables, wanted.firmware == .uefi, machine.definition.firmware != .uefi {
            createsVariables = try await !vm.hasVariableStore(larger)
        }
        if createsVariables, let variables = try await vm.createFirmwareVariables(of: larger) {
            try await vm.writeFirmwareVariables(to: variables, of: wanted)
            try await variables.synchronize()
        }
        if wanted.firmware == .uefi, larger.needsInitialVariables {
            larger.needsInitialVariables = false
            try await vm.commit(larger)
        }
        guard !unzeroed.isEmpty else { return larger }
        try vm.update { $0.machine = larger }
        try await zero(vm, unzeroed)
        // Replication has continued, and must not read the disks while they change.
        vm.copies.revision += 1
        try await vm.local?.clearAwayCopies()
        // Thin disks may have grown meanwhile.
        return vm.stored.machine
    }

    /// Zeroes the new space of thick disks, which can take hours. A running VM is reconciled meanwhile.
    private static func zero(_ vm: isolated some VMHandle, _ ranges: [(bytes: any ImageBytes, start: UInt64)]) async throws(APIError) {
        let progress = DiskProgress()
        progress.begin(total: ranges.reduce(0) { $0 + $1.bytes.byteCount - $1.start })
        let write = { @Sendable [point = vm.tools.departures.pausePoint] () async throws in
            await point.wait(at: "disks-zeroing")
            for (bytes, start) in ranges {
                try await bytes.zero(at: start, count: bytes.byteCount - start) { progress.advance(to: $0) }
                try await bytes.synchronize()
                progress.endStep(of: bytes.byteCount - start)
            }
        }
        try await vm.copying(as: .zeroing) { () async throws(APIError) in
            do {
                if vm.local == nil { try await write() } else { try await vm.yielding(write) }
                // Whatever takes the lock from a copy also cancels it.
                try Task.checkCancellation()
            } catch { throw vm.translate(error, while: "Zeroing the disks of \(vm.name)") }
        }
    }

    /// Makes a definition current. Disks that it does not list are kept as detached disks.
    private static func store(_ vm: isolated some VMHandle, _ definition: VMDefinition, of machine: VirtualMachine) async throws {
        try await adaptVariables(vm, to: definition, of: machine)
        try await vm.commit(machine.redefined(as: definition))
    }

    private static func adaptVariables(_ vm: isolated some VMHandle, to definition: VMDefinition, of machine: VirtualMachine) async throws {
        guard let change = SecureBootChange(from: machine.definition, to: definition),
            let variables = try await vm.openFirmwareVariables(of: machine)
        else { return }
        // A running QEMU caches the variables and would overwrite the new ones.
        if let process = vm.process { throw vm.error(.refused, vm.silence(of: process)) }
        do { try await vm.apply(change, toVariablesIn: variables) } catch FirmwareVariablesError.unknownFormat
            where change.isEnabled == false
        {
            // The firmware finds no keys in such a store either.
        }
    }

    package static func rename(_ vm: isolated some VMHandle, to new: VMName) async throws {
        let name = vm.name
        try reserve(new, for: vm)
        defer { vm.roster.release(new) }
        try await vm.registry.settle(.renameMachine(machine: name, to: new), requestedBy: vm.requester) {
            $0.machines[name] == nil && $0.machines[new] != nil
        }
        await finishRenaming(vm, to: new)
    }

    /// Keeps the node from adopting the new name as another VM between the log entry and ``finishRenaming(_:to:)``.
    private static func reserve(_ new: VMName, for vm: isolated some VMHandle) throws(APIError) {
        guard vm.roster.reserve(new) else {
            throw vm.error(.refused, "\(vm.name) was not renamed, because another VM on \(vm.node) uses the name \(new). See: apus vm list")
        }
    }

    private static func finishRenaming(_ vm: isolated some VMHandle, to new: VMName) async {
        vm.rename(to: new, displayName: await vm.registry.state?.machines[new]?.machine.definition.displayName)
        await vm.renameExtents(of: new)
    }

    // MARK: Called by the controller

    /// Applies the pending definition before the VM boots.
    ///
    /// - Returns: The VM as the cluster configuration has it.
    static func applyPending(_ vm: isolated some VMHandle, to machine: VirtualMachine) async throws -> VirtualMachine {
        try await DeviceRemoval.completeWhileStopped(vm)
        guard let inLog = await vm.registry.state?.machines[machine.name], inLog.machine.definition.id == machine.definition.id else {
            return machine
        }
        if var planned = inLog.planned {
            do { try await store(vm, planned, of: inLog.machine) } catch let problem as FirmwareVariablesError {
                let change = SecureBootChange(from: inLog.machine.definition, to: planned)
                if change?.isEnabled == true { throw vm.secureBootFailure(problem) }
                let action = change?.isEnabled == false ? "disable Secure Boot in" : nil
                vm.recordEvent(
                    vm.name, "Failed to \(action ?? "add the newer Microsoft Secure Boot keys to") the firmware of \(vm.name): \(problem)",
                    .warning)
                // The definition must not claim what the firmware does not enforce.
                planned.secureBootKeys = nil
                try await vm.commit(inLog.machine.redefined(as: planned))
            }
        } else if inLog.machine != machine {
            try vm.update { $0.machine = inLog.machine }
        }
        return vm.stored.machine
    }

    /// Applies a stored definition that the running QEMU does not match yet.
    static func finishInterrupted(_ vm: isolated some VMHandle, _ local: LocalMachine) async {
        let machine = vm.stored.machine
        guard !local.follows(machine) else { return }
        do { try await vm.followDefinition() } catch {
            vm.log("failed to apply the definition to a running VM", error, .error)
            vm.recordEvent(
                vm.name, "The devices of \(vm.name) do not match its definition: \(error) The change takes effect at the next start.",
                .warning)
            local.noteFollowed(machine)
        }
    }
}

extension MachineProcess {
    /// The slots that support hot-plugging.
    func plugs(for definition: VMDefinition) -> PluggablePlaces {
        // The devices of a checkpoint relay are fixed.
        let places = usesCheckpointRelay ? nil : MachineDevice.pluggablePlaces(of: definition, layout)
        return places.map { PluggablePlaces(disks: $0.disks, interfaces: $0.interfaces) }
            ?? PluggablePlaces(disks: 0..<0, interfaces: 0..<0)
    }
}

extension VMHandle {
    /// The error for a start whose firmware would not enforce Secure Boot.
    func secureBootFailure(_ problem: FirmwareVariablesError) -> APIError {
        error(
            .refused,
            "\(name) cannot start, because Secure Boot cannot be enabled in its firmware. \(problem) "
                + "To start without Secure Boot, run: apus vm set \(name) secureBoot=no")
    }
}
