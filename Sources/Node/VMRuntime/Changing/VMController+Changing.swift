import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import Logging
import MachineRules
import Membership
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import VMDefinitions

/// Changes of what a machine is: at once as far as that is possible, the rest when it is started the next time.
///
/// The configuration has each step before the machine does, and ``followDefinition()`` brings the machine after it. What broke off in
/// between is so finished at the next look at the machine.
extension VMController {
    func change(_ request: ChangeMachineRequest) async throws(APIError) {
        try await withOperationLock(for: .change) { () async throws(APIError) in
            guard !isMigrating else { throw error(.refused, "\(name) is being migrated. Change it after the migration.") }
            do {
                // With some disks reverted and some not, none may come or go.
                _ = try await Snapshots.finishReverting(self)
                try await carryOut(request)
            } catch { throw translate(error, while: "Changing \(name)") }
        }
    }

    private func carryOut(_ request: ChangeMachineRequest) async throws {
        let name = name
        guard let inLog = await registry.state?.machines[name] else {
            throw error(.refused, "A VM cannot be changed with a fixed list of nodes. Delete it and create it again.")
        }
        let current = inLog.machine.definition
        if let basis = request.basis, basis != inLog.planned ?? current {
            throw error(.refused, "\(name) was changed by another request. Review its settings and try again. See: apus vm show \(name)")
        }
        var wanted = try await choosingProcessor(
            await withKnownFilters(request.definition), current: inLog.planned ?? current)
        wanted.name = name
        let earlier = [inLog.planned, current].compactMap { $0 }
        wanted = wanted.keepingPlaces(of: current, earlier[0])
        for (index, disk) in wanted.disks.enumerated() where disk.isThin == nil {
            wanted.disks[index].isThin = inLog.machine.writtenDisk(disk.name)?.isThin
        }
        if wanted.isTrusted {
            // What is trusted once stays so; what is only planned can be left.
            wanted.secureBootKeys = wanted.secureBootKeys ?? current.secureBootKeys
            if inLog.machine.firmwareVariables == nil { wanted.secureBootKeys = await newestKeys }
        }
        try await check(wanted, named: request.definition.name, inLog.machine, isRunning: local != nil)

        let change = DefinitionChange(from: current, to: wanted, plugs: local?.process.plugs(for: current.machineType))
        let machine = try await makeRoom(for: wanted, inLog.machine)
        if change.later != inLog.planned {
            try await registry.settle(.planMachine(machine: name, definition: change.later), requestedBy: requester) {
                $0.machines[name]?.planned == change.later
            }
        }
        if change.now != current {
            // What goes has left the guest before the configuration says so: a node that receives the machine builds what stands there.
            if let local { try await unplug(what: change.now, lacks: current, from: local) }
            try await record(change.now, of: machine)
            do { try await followDefinition() } catch {
                // As it was before, as far as that is possible; the first error says more.
                var before = machine
                (before.definition, before.detached) = (current, inLog.machine.detached)
                try? await commit(before)
                try? await followDefinition()
                throw error
            }
        }
        if request.definition.name != name { try await rename(to: request.definition.name) }
    }

    private func check(_ wanted: VMDefinition, named new: VMName, _ machine: VirtualMachine, isRunning: Bool) async throws {
        let current = machine.definition
        guard wanted.id == current.id else {
            throw error(.invalid, "The UUID of \(current.name) is \(current.id) and cannot be changed. Omit uuid, or clone the VM.")
        }
        var renamed = wanted
        renamed.name = new
        try DefinitionRules.check(renamed)
        try await checkTrunks(of: wanted, current: current)
        for disk in wanted.disks {
            guard let old = machine.writtenDisk(disk.name) else { continue }
            if (old.isThin == true) != (disk.isThin == true) {
                throw error(
                    .invalid,
                    "Disk \(disk.name) of \(current.name) is \(old.isThin == true ? "thin" : "thick") and cannot be converted. "
                        + "Add another disk and copy the data inside the guest.")
            }
            guard disk.byteCount < old.byteCount else { continue }
            throw error(
                .invalid,
                "Disk \(disk.name) of \(current.name) is \(old.byteCount >> 20) MiB and can only grow, because shrinking could "
                    + "destroy guest data. Add a smaller disk and copy the data inside the guest.")
        }
        if new != current.name, isRunning {
            throw error(.refused, "\(current.name) cannot be renamed while it is running. Stop it first with: apus vm stop \(current.name)")
        }
        let others = await machineStatuses().map(\.machine)
        if new != current.name, others.contains(where: { $0.name == new }) {
            throw error(.refused, "A VM named \(new) already exists. Choose another name.")
        }
        if let conflict = macConflict(of: wanted, among: others) { throw error(.refused, "\(conflict)") }
    }

    /// Room for all that the definition has beyond what is there, with zeros in it.
    private func makeRoom(for wanted: VMDefinition, _ machine: VirtualMachine) async throws -> VirtualMachine {
        var missing = machine.missingRoom(for: wanted)
        let needsVariables = wanted.firmware == .uefi && machine.firmwareVariables == nil
        if needsVariables { missing[VirtualMachine.firmwareVariablesName] = UEFIFirmware().variablesByteCount }
        let larger = missing.isEmpty ? machine : try await allocator.change(.extend(machine: machine.name, disks: missing)).machine
        guard let larger else { throw error(.failed, "Failed to allocate space for \(machine.name).") }
        // Also what was left over from a change that broke off: nobody knows what is there.
        for disk in wanted.disks {
            let old = machine.writtenDisk(disk.name)
            let start = old?.byteCount ?? 0
            guard disk.byteCount > start else { continue }
            let bytes = try await storage.bytes(of: larger.extents(of: disk.name))
            if disk.isThin == true {
                // One that is there grows when its QEMU has it open.
                if old == nil {
                    try await ThinImage(in: bytes).make(byteCount: disk.byteCount, in: configuration.directories.state)
                }
                continue
            }
            try await bytes.zero(at: start, count: bytes.byteCount - start)
            try await bytes.synchronize()
        }
        if needsVariables, let variables = larger.firmwareVariables {
            let bytes = try await storage.bytes(of: [variables])
            try await bytes.zero(at: 0, count: bytes.byteCount)
            try await writeFirmwareVariables(to: variables, of: wanted)
        }
        return larger
    }

    /// Makes a definition the machine's. Disks that it does not name are kept beside it.
    private func record(_ definition: VMDefinition, of machine: VirtualMachine) async throws {
        if definition.secureBootKeys != nil, machine.definition.secureBootKeys == nil, let variables = machine.firmwareVariables {
            // It has its variables in memory, and would write over these.
            if let process { throw error(.refused, silence(of: process)) }
            try await trustNewKeys(in: variables)
        }
        var machine = machine
        let names = Set(definition.disks.map(\.name))
        let detached = machine.writtenDisks.filter { !names.contains($0.name) }.map {
            VMDisk(name: $0.name, byteCount: $0.byteCount, isThin: $0.isThin)
        }
        machine.detached = detached.isEmpty ? nil : detached
        machine.definition = definition
        try await commit(machine)
    }

    func commit(_ machine: VirtualMachine) async throws {
        try await registry.settle(.changeMachine(machine: machine), requestedBy: requester) {
            $0.machines[machine.name]?.machine == machine
        }
        try update { $0.machine = machine }
    }

    private func rename(to new: VMName) async throws {
        let name = name
        try await registry.settle(.renameMachine(machine: name, to: new), requestedBy: requester) {
            $0.machines[name] == nil && $0.machines[new] != nil
        }
        try update { $0.machine.definition.name = new }
        _ = roster.add(self, as: new)
        roster.remove(self, named: name)
        try tools.store.remove(name)
        do { _ = try await allocator.change(.tidy(machine: new)) } catch {
            // They get their names when the volume is written the next time.
            logger.info("failed to rename the extents, will retry later", metadata: ["vm": "\(new)", "reason": "\(error)"])
        }
    }

    // MARK: Following

    /// Before a machine is booted: what was planned for its next start is what it is from now on.
    ///
    /// - Returns: The machine as the configuration has it.
    func takingUpPlans(of machine: VirtualMachine) async throws -> VirtualMachine {
        guard let inLog = await registry.state?.machines[machine.name], inLog.machine.definition.id == machine.definition.id else {
            return machine
        }
        if var planned = inLog.planned {
            do { try await record(planned, of: inLog.machine) } catch let problem as FirmwareVariablesError {
                recordEvent(name, "Failed to add the newer Microsoft Secure Boot keys to the firmware of \(name): \(problem)", .warning)
                planned.secureBootKeys = nil
                try await record(planned, of: inLog.machine)
            }
        } else if inLog.machine != machine {
            try update { $0.machine = inLog.machine }
        }
        return stored.machine
    }

    /// As ``followDefinition()``, for what the node finds by itself.
    func finishChange(_ local: LocalMachine) async {
        let machine = stored.machine
        guard registry.needsQuorum, !local.follows(machine) else { return }
        do { try await followDefinition() } catch {
            logger.error("failed to apply the definition to a running VM", metadata: ["vm": "\(name)", "reason": "\(error)"])
            recordEvent(
                name, "The devices of \(name) do not match its definition: \(error) The change takes effect at the next start.", .warning)
            local.noteFollowed(machine)
        }
    }

    /// Plugs in and out what a running machine's definition says, as far as its QEMU has something else. Safe to repeat.
    func followDefinition() async throws {
        guard let local else { return }
        let machine = stored.machine
        guard !local.follows(machine) else { return }
        let user = local.process.user
        let attachments = try await storage.attachments(of: machine, for: user, images: registry.state?.images ?? [:])
        for (index, interface) in machine.definition.interfaces.enumerated() {
            if local.machine.definition.interfaces.contains(where: { $0.name == interface.name }) {
                try await tools.networks.plug(index, of: machine.definition)
            } else {
                try await tools.networks.makeTap(index, of: machine.definition, for: user, isPlugged: true)
            }
        }
        await tools.launcher.filterSenders(of: machine)
        try await local.follow(
            machine, attachments.disks, taps: machine.definition.taps, adapters: host.adapterSettings(for: local.process))
    }

    private func unplug(what new: VMDefinition, lacks old: VMDefinition, from local: LocalMachine) async throws {
        do { try await local.unplug(devices(of: old).subtracting(devices(of: new))) } catch let held as DeviceHeld {
            let disk = zip(old.diskPorts, old.disks).first { MachineDevice.diskID($0.0) == held.device }?.1
            throw DeviceHeld(device: disk.map { "disk \($0.name)" } ?? held.device)
        }
        for (index, interface) in old.interfaces.enumerated() where !new.interfaces.contains(where: { $0.name == interface.name }) {
            try await old.tap(index).delete()
        }
    }

    private func devices(of definition: VMDefinition) -> Set<String> {
        Set(definition.diskPorts.map(MachineDevice.diskID) + definition.interfacePorts.map(MachineDevice.interfaceID))
    }
}

extension VirtualMachine {
    /// Those with something on them: that it has, and that were taken out of it.
    fileprivate var writtenDisks: [VMDisk] { definition.disks + (detached ?? []) }
    fileprivate func writtenDisk(_ name: String) -> VMDisk? { writtenDisks.first { $0.name == name } }
}

extension MachineProcess {
    /// What can be plugged in and out of it.
    func plugs(for machineType: String) -> PluggablePlaces {
        MachineDevice.pluggablePlaces(machineType: machineType, layout).map { PluggablePlaces(disks: $0.disks, interfaces: $0.interfaces) }
            ?? PluggablePlaces(disks: 0..<0, interfaces: 0..<0)
    }
}
