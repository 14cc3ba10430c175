import CloudInitSeed
import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Logging
import NodeContext
import NodeHost
import QEMU

/// Starts the QEMU process of a VM, and manages what the process needs on the host: a user, disks, taps, filters and a cgroup.
package protocol VMLauncher: Sendable {
    /// Starts QEMU with stopped vCPUs.
    ///
    /// - Parameter origins: Makes the backups that the disks are restored from readable for QEMU's user, and returns their paths.
    func start(_ launch: Launch, origins: @Sendable (MachineUser) async throws -> [String: String]) async throws -> MachineProcess
    /// Puts the process into its own cgroup, or updates the priority of that cgroup.
    func applyScope(to process: MachineProcess, of machine: VirtualMachine) async
    /// Sets or removes the memory limits of that cgroup. It fails unless the kernel has applied them.
    func limitMemory(of process: MachineProcess, running definition: VMDefinition, to limits: MemoryLimits?) async throws
    /// Updates the anti-spoofing filters and the rate limits.
    ///
    /// - Parameter hasNewTaps: Whether a tap was just created, and QEMU does not have it yet.
    /// - Throws: If a new tap would be unfiltered. Any other failure is reported as an event, and the VM keeps running.
    func filterSenders(of machine: VirtualMachine, hasNewTaps: Bool) async throws
    /// Updates the firewall. See ``VMFirewalls/load(_:newAdapters:)``.
    func loadFirewall(of machine: VirtualMachine, newAdapters: [String]) async throws
    /// Removes the taps, filters, helper processes and cgroup of a VM whose QEMU has exited.
    func cleanUp(after machine: VirtualMachine, in folder: MachineFolder) async
}

/// What to start.
package struct Launch: Sendable {
    package var machine: VirtualMachine
    package var folder: MachineFolder
    package var layout: HardwareLayout
    package var generationID: UUID?
    package var acceleration: Acceleration
    /// QEMU waits for a migration, and its taps are not attached to their bridges yet.
    package var isIncoming: Bool
    /// QEMU waits for a memory image. Unlike in a migration, this node already owns the VM.
    package var loadsMemory: Bool
    /// The relay that receives the memory of a migration.
    package var relay: ReceivingRelay?
    /// The running process that the new one is to replace. The new one gets its user, the spare taps, and its memory if both share it.
    package var predecessor: MachineProcess?
    /// QEMU is the standby of a fault-tolerant VM. Its relay neither writes nor sends frames until a takeover.
    package var isCheckpointStandby = false
    /// The size that a guest with dynamic memory needs; nil for its maximum.
    package var minimumMiB: Int?
    /// The dynamic memory on the source of a migration.
    package var inheritedMemory: DynamicMemoryStatus?

    package init(
        machine: VirtualMachine, folder: MachineFolder, layout: HardwareLayout, generationID: UUID?, acceleration: Acceleration,
        isIncoming: Bool, loadsMemory: Bool, relay: ReceivingRelay?
    ) {
        (self.machine, self.folder, self.layout, self.generationID) = (machine, folder, layout, generationID)
        (self.acceleration, self.isIncoming, self.loadsMemory, self.relay) = (acceleration, isIncoming, loadsMemory, relay)
    }
}

/// Launches QEMU on this host.
package struct QEMULauncher: VMLauncher, NodeComponent {
    /// Opens the disks of a VM for a QEMU process that runs as the user.
    package typealias OpenDisks =
        @Sendable (VirtualMachine, MachineUser) async throws -> (disks: [String: DiskAttachment], firmwareVariables: DiskAttachment?)

    package let environment: NodeEnvironment
    private let host: HostCapabilities
    private let openDisks: OpenDisks
    private let networks: HostNetworks
    private let devices: HostDevices
    private let filters = SenderFilters()
    package let firewalls: VMFirewalls
    package let reservedAddresses: ReservedAddresses
    private let scopes = MachineScopes()

    package init(
        environment: NodeEnvironment, host: HostCapabilities, networks: HostNetworks, devices: HostDevices, openDisks: @escaping OpenDisks
    ) {
        self.devices = devices
        self.environment = environment
        self.host = host
        self.openDisks = openDisks
        self.networks = networks
        firewalls = VMFirewalls(environment: environment)
        reservedAddresses = ReservedAddresses(environment: environment, host: networks.addresses)
    }

    package func start(_ launch: Launch, origins: @Sendable (MachineUser) async throws -> [String: String]) async throws -> MachineProcess {
        let (machine, definition, folder) = (launch.machine, launch.machine.definition, launch.folder)
        try await prepareFaultTolerance(launch)
        let user = if let old = launch.predecessor { old.user } else { try await host.users.claim(folder, for: definition.id) }
        let taps = definition.interfaces.indices.map { launch.predecessor == nil ? definition.tap($0) : definition.tap($0).alternate }
        let attachments = try await openDisks(machine, user)
        for index in definition.interfaces.indices {
            try await networks.makeTap(index, of: definition, for: user, isPlugged: !launch.isIncoming, tap: taps[index])
        }
        do {
            // No frame can reach an incoming VM before its taps are plugged in, so its filters load while QEMU starts.
            let loadsConcurrently = launch.isIncoming && launch.predecessor == nil
            if !loadsConcurrently { try await loadFilters(of: machine) }
            async let filters: Void = loadsConcurrently ? loadFilters(of: machine) : ()
            var settings = MachineHostSettings(
                acceleration: launch.acceleration, folder: folder, attachments: attachments.disks,
                firmwareVariables: attachments.firmwareVariables,
                taps: Dictionary(zip(definition.interfaces.map(\.name), taps.map(\.name))) { $1 }, seed: await seed(of: definition)?.image,
                kernelNetworkFeatures: host.kernelNetworkFeatures, isIncoming: launch.isIncoming)
            settings.vhostNet = host.hypervisor.vhostNet
            settings.supportsIOThread = IOThread.isSupported(byQEMU: host.qemuVersion)
            if definition.isFaultTolerant == true {
                try await CheckpointWiring(definition, in: folder, attachments: attachments, taps: settings.taps)
                    .start(for: user, isStandby: launch.isCheckpointStandby, redirecting: &settings)
            }
            settings.loadsMemory = launch.loadsMemory
            settings.generationID = launch.generationID
            let memory = try sharedMemory(for: launch, user)
            settings.hasSharedMemory = memory != nil
            settings.origins = try await origins(user)
            try addHostDevices(of: launch, for: user, to: &settings)
            var commandLine = try QEMUCommandLine(definition, layout: launch.layout, on: settings)
            try await commandLine.lendKernel(of: host.machineUser, to: user, in: folder)
            let process = try await MachineProcess.start(commandLine, folder: folder, user: user, relay: launch.relay, memory: memory)
            do { try await filters } catch {
                try await process.kill()
                await MachineProcess.endCompanions(in: folder)
                throw error
            }
            return process
        } catch {
            await killCheckpointRelay(of: machine, in: folder)
            if launch.predecessor == nil { await removeAdapters(of: machine) }
            throw error
        }
    }

    /// Loads the sender filter and the firewall for the new taps of a VM.
    private func loadFilters(of machine: VirtualMachine) async throws {
        async let senders: Void = filterSenders(of: machine, hasNewTaps: true)
        try await loadFirewall(of: machine, newAdapters: machine.definition.interfaces.map(\.name))
        try await senders
    }

    /// Gives QEMU the devices that the VM has claimed. A guest that continues from a memory image gets its USB devices by hot-plug.
    private func addHostDevices(of launch: Launch, for user: MachineUser, to settings: inout MachineHostSettings) throws {
        let assignments = devices.assignments
        for device in assignments.devices(of: launch.machine.definition.id) where device.kind == .pci || !launch.loadsMemory {
            guard let check = assignments.check(of: device), check.fault == nil, let file = check.files.first else {
                let fault = assignments.check(of: device)?.fault
                throw error(.refused, fault.map { "\(node) \($0.problem). \($0.remedy)" } ?? "\(node) has not checked \(device.address).")
            }
            try devices.grant(check.files, to: user.userID)
            if device.kind == .usb {
                settings.usbDevices.append(USBHostDevice(file: file, port: USBHostDevice.ports.lowerBound + settings.usbDevices.count))
            } else {
                let size = check.functions.reduce(0) { $0 + $1.memoryBytes }
                settings.pciDevices.append(PCIHostDevice(functions: check.functions.map(\.device.address), memoryBytes: size))
            }
        }
    }

    private func sharedMemory(for launch: Launch, _ user: MachineUser) throws -> SharedMemory? {
        guard launch.machine.definition.hasSharedMemory == true else { return nil }
        if let old = launch.predecessor, old.hasSharedMemory { return try SharedMemory(of: old) }
        return try SharedMemory(mebibytes: launch.machine.definition.bootMemoryMiB, for: user)
    }

    /// A test copy gets the seed of its original. With another instance ID, cloud-init would set the guest up again.
    private func seed(of definition: VMDefinition) async -> CloudInitSeed? {
        let state = await registry.state
        let original = state?.machines[definition.name]?.replication?.original.flatMap { state?.machine(withID: $0) }
        return CloudInitSeed(of: original?.machine.definition ?? definition)
    }

    package func applyScope(to process: MachineProcess, of machine: VirtualMachine) async {
        let priority = await registry.state?.machines[machine.name]?.policy?.priority ?? .normal
        await scopes.apply(to: process, of: machine.definition, priority: priority, logger: logger)
    }

    package func limitMemory(of process: MachineProcess, running definition: VMDefinition, to limits: MemoryLimits?) async throws {
        try await scopes.limitMemory(of: process, running: definition, to: limits)
    }

    package func loadFirewall(of machine: VirtualMachine, newAdapters: [String]) async throws {
        try await firewalls.load(machine.definition, newAdapters: newAdapters)
    }

    package func filterSenders(of machine: VirtualMachine, hasNewTaps: Bool) async throws {
        let (definition, name) = (machine.definition, machine.name)
        let reserved = definition.interfaces.contains(where: \.isGuarded) ? await reservedAddresses.current() : []
        do { try await filters.keep(definition, reserved: reserved, isNew: hasNewTaps) } catch {
            if hasNewTaps, definition.hasSenderFilter {
                throw self.error(.failed, "\(node) cannot load the sender filter of \(name). \(error)")
            }
            warn("failed to apply the anti-spoofing filter of a VM", machine, error)
            guard await filters.isNews(error) else { return }
            recordCondition(
                name,
                "\(node) cannot update the sender filters of \(name) and other running VMs, and retries every minute. Until then, the "
                    + "guests may be able to send from any address. \(error)")
        }
        if !hasNewTaps { await reportDrops(of: machine) }
    }

    private func reportDrops(of machine: VirtualMachine) async {
        do {
            for drop in try await filters.takeNewGuardDrops(of: machine.definition) {
                let explanation = drop.reason.explanation(vm: machine.name, adapter: drop.adapter)
                recordCondition(machine.name, "Adapter \(drop.adapter) of \(machine.name) dropped frames. \(explanation)")
            }
        } catch { warn("failed to read the counters of a sender filter", machine, error) }
    }

    /// Checks the version of QEMU, and kills a relay that has outlived its QEMU and can still write.
    private func prepareFaultTolerance(_ launch: Launch) async throws {
        if launch.machine.definition.isFaultTolerant == true, !FaultTolerance.supports(qemuVersion: host.qemuVersion) {
            throw error(
                .refused,
                "\(launch.machine.name) is fault-tolerant and needs QEMU \(FaultTolerance.minimumQEMUVersion) or later, but \(node) has "
                    + "QEMU \(host.qemuVersion). Update QEMU, or run: apus vm set \(launch.machine.name) faultTolerance=no")
        }
        if MachineProcess.adopt(folder: launch.folder) == nil { try await launch.folder.killCheckpointRelay() }
    }

    /// A relay that remains blocks the next start or handover of the VM, which reports it.
    private func killCheckpointRelay(of machine: VirtualMachine, in folder: MachineFolder) async {
        do { try await folder.killCheckpointRelay() } catch { warn("failed to stop a checkpoint relay", machine, error) }
    }

    package func cleanUp(after machine: VirtualMachine, in folder: MachineFolder) async {
        await killCheckpointRelay(of: machine, in: folder)
        await removeAdapters(of: machine)
        await MachineProcess.endCompanions(in: folder)
        scopes.remove(machine.name)
    }

    private func removeAdapters(of machine: VirtualMachine) async {
        do { try await filters.remove(machine.definition.id) } catch { warn("failed to remove an anti-spoofing filter", machine, error) }
        for index in machine.definition.interfaces.indices {
            do { try await machine.definition.tap(index).delete() } catch { warn("failed to remove a network adapter", machine, error) }
        }
        await firewalls.remove(machine.definition)
    }

    private func warn(_ message: Logger.Message, _ machine: VirtualMachine, _ error: any Error) {
        logger.warning(message, metadata: ["vm": "\(machine.name)", "error": "\(error)"])
    }
}
