import ClusterAPI
import ClusterModel
import ClusterRules
import MachineRules
import NodeContext
import NodeHost
import QEMU
import QMP
import VMProcess

/// Gives a VM its PCI and USB devices, and keeps the USB devices of its QEMU current (decision 0126).
struct Passthrough: VMFeature {
    func prepare(_ vm: isolated some FeatureHandle, for launch: Launch) async throws {
        try await Self.claim(vm, for: launch.machine.definition)
    }

    /// Other guests can have returned memory since ``prepare(_:for:)``.
    func verify(_ vm: isolated some FeatureHandle, _ launch: Launch) throws {
        let definition = launch.machine.definition
        try Self.requirePinnableMemory(vm, definition.hostMemoryMiB, for: definition)
    }

    /// Detaches the USB devices that were unplugged from the host, and attaches those that have returned.
    func reconcile(_ vm: isolated some FeatureHandle, with local: LocalMachine) async {
        let devices = Self.usbDevices(of: vm)
        // After a restart of the service, a device that has not been checked yet must not count as unplugged.
        guard !devices.isEmpty, devices.allSatisfy({ vm.tools.devices.assignments.check(of: $0) != nil }) else { return }
        do {
            if try await Self.detach(vm, allBut: devices, from: local) {
                vm.recordEvent(
                    vm.name, "A USB device of \(vm.name) was unplugged from \(vm.node). It is attached again when it returns.", .warning)
            }
            for device in try await Self.attach(vm, to: local) {
                vm.recordEvent(vm.name, "USB device \(device.address) was attached to \(vm.name) on \(vm.node).", .information)
            }
        } catch { vm.recordCondition(vm.name, "Failed to attach a USB device to \(vm.name) on \(vm.node): \(error)") }
    }

    /// The VM keeps its devices while a QEMU process can have them open.
    func release(_ vm: isolated some FeatureHandle) {
        let id = vm.stored.machine.definition.id
        if !vm.tools.devices.assignments.devices(of: id).isEmpty, vm.process?.hasEnded != false { vm.tools.devices.release(id) }
    }

    func activity(of vm: isolated some FeatureHandle) -> VMActivity? {
        vm.local?.machine.definition.hasHostDevices == true ? .passthrough : nil
    }

    func describe(_ vm: isolated some FeatureHandle, in status: inout VMStatus) async {
        status.devices = vm.tools.devices.assignments.status(of: vm.stored.machine.definition.id)
    }

    /// Why this node cannot give a definition its devices now; nil if it can.
    static func obstacle(_ vm: isolated some VMHandle, to definition: VMDefinition) async -> String? {
        guard definition.hasHostDevices else { return nil }
        if let state = await vm.registry.state, let entry = state.machines[vm.name], let problem = state.deviceMappingProblem(of: entry) {
            return problem
        }
        await vm.tools.devices.refresh(on: vm)
        return vm.tools.devices.obstacle(to: definition)?.message(for: vm.name, on: vm.node)
    }

    /// Checks and claims the devices of a definition, and stores them before QEMU opens them.
    private static func claim(_ vm: isolated some VMHandle, for definition: VMDefinition) async throws {
        if let obstacle = await obstacle(vm, to: definition) { throw vm.error(.refused, obstacle) }
        let devices: [MappedDevice]
        do { devices = try vm.tools.devices.claim(for: definition, preferring: vm.stored.devices ?? []) } catch {
            throw vm.error(.refused, error.message(for: vm.name, on: vm.node))
        }
        if devices != vm.stored.devices ?? [] { try vm.update { $0.devices = devices.isEmpty ? nil : devices } }
    }

    /// Rejects memory that the host has only through overcommit, because VFIO pins all memory of the guest at once.
    static func requirePinnableMemory(_ vm: isolated some VMHandle, _ neededMiB: Int, for definition: VMDefinition) throws {
        guard !definition.hostDevices(.pci).isEmpty else { return }
        let available = try HostMemory.pinnableMiB()
        guard available < neededMiB else { return }
        throw vm.error(
            .refused,
            "\(vm.name) has a PCI device, so its memory cannot be overcommitted. It needs \(neededMiB) MiB, and \(vm.node) has "
                + "\(available) MiB of unused memory. Stop a VM, or use another node.")
    }

    /// Applies a change of `usbDevices` to a running VM.
    static func followDefinition(_ vm: isolated some VMHandle, _ local: LocalMachine) async throws {
        let definition = vm.stored.machine.definition
        var (kept, needed) = ([MappedDevice](), definition.hostDevices(.usb))
        guard usbDevices(of: vm).map(\.mapping) != needed || local.machine.definition.usbDevices != definition.usbDevices else { return }
        for device in usbDevices(of: vm) {
            guard let index = needed.firstIndex(of: device.mapping) else { continue }
            needed.remove(at: index)
            kept.append(device)
        }
        await vm.tools.devices.refresh(on: vm)
        // QEMU must close a device before another VM can claim it.
        try await detach(vm, allBut: kept, from: local)
        try await claim(vm, for: definition)
        try await attach(vm, to: local)
    }

    private static func usbDevices(of vm: isolated some VMHandle) -> [MappedDevice] {
        vm.tools.devices.assignments.devices(of: vm.stored.machine.definition.id).filter { $0.kind == .usb }
    }

    /// Returns whether it has detached a device.
    @discardableResult
    private static func detach(_ vm: isolated some VMHandle, allBut devices: [MappedDevice], from local: LocalMachine) async throws -> Bool
    {
        let assignments = vm.tools.devices.assignments
        let files = devices.flatMap { assignments.check(of: $0)?.files ?? [] }
        let stale = try await attachedIDs(in: local).filter { port, id in !files.contains { USBHostDevice(file: $0, port: port).id == id } }
        // The removal of a USB device needs no help from the guest.
        for id in stale.values { try await local.monitor.execute(.deviceDel(id: id)) }
        return !stale.isEmpty
    }

    /// Attaches the held devices that have passed their check and that QEMU lacks, and returns them.
    @discardableResult
    private static func attach(_ vm: isolated some VMHandle, to local: LocalMachine) async throws -> [MappedDevice] {
        var (ids, added) = (try await attachedIDs(in: local), [MappedDevice]())
        for device in usbDevices(of: vm) {
            guard let check = vm.tools.devices.assignments.check(of: device), check.fault == nil, let file = check.files.first,
                !ids.contains(where: { USBHostDevice(file: file, port: $0.key).id == $0.value }),
                let port = USBHostDevice.ports.first(where: { ids[$0] == nil })
            else { continue }
            let usb = USBHostDevice(file: file, port: port)
            try vm.tools.devices.grant([file], to: local.process.user.userID)
            try await local.monitor.execute(.deviceAdd(LocalMachine.members(usb.deviceOptions)))
            ids[port] = usb.id
            added.append(device)
        }
        return added
    }

    /// The IDs of QEMU's USB host devices, by port.
    private static func attachedIDs(in local: LocalMachine) async throws -> [Int: String] {
        let ids = try await local.monitor.execute(.qomList("/machine/peripheral")).map(\.name)
        return Dictionary(ids.compactMap { id in USBHostDevice.port(ofID: id).map { ($0, id) } }) { $1 }
    }
}
