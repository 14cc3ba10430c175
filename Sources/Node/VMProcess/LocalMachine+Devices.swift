import ClusterModel
import Executors
import Foundation
import QEMU
import QMP

/// Devices that come and go while a machine runs.
extension LocalMachine {
    /// How long a guest may take to let go of a device. One that has just begun to boot does not listen yet.
    private static let patience = Duration.seconds(30)
    static let devices = "/machine/peripheral"

    /// Brings QEMU's disks, network adapters and drives into line with a definition. What has gone from it was taken out before, by
    /// ``unplug(_:)``, or is now.
    ///
    /// - Parameters:
    ///   - attachments: As of ``MachineHostSettings/attachments``.
    ///   - taps: By ``VMInterface/name``; they are there.
    package func follow(
        _ machine: VirtualMachine, _ attachments: [String: DiskAttachment], taps: [String: String], adapters: AdapterSettings
    ) async throws {
        let definition = machine.definition
        try await monitor.addSecrets(of: attachments.values, for: process)
        let there = Set(try await monitor.execute(.qomList(Self.devices)).map(\.name))
        let disks = try definition.disks.indices.map { index in
            guard let attachment = attachments[definition.disks[index].name] else {
                throw CommandLineError.noAttachment(machine.name, disk: definition.disks[index].name)
            }
            return MachineDevice(disk: index, of: definition, attachment, layout: process.layout, hasIOThread: process.hasIOThread)
        }
        let interfaces = try definition.interfaces.indices.map { index in
            guard let tap = taps[definition.interfaces[index].name] else {
                throw CommandLineError.noTap(machine.name, interface: definition.interfaces[index].name)
            }
            return MachineDevice(interface: index, of: definition, tap: tap, adapters)
        }
        let wanted = Set((disks + interfaces).map(\.id))
        try await unplug(Set(there.map(MachineDevice.owner)).filter { MachineDevice.isPluggable($0) && !wanted.contains($0) })
        var absent: Set<String> = []
        for device in disks + interfaces where !there.contains(device.id) {
            // Reconciliation completes a pending removal, and attaches an ejected disk when its copy has ended.
            let isPending = machine.pendingRemovals?.contains { $0 == definition.deviceIDs[device.id] } == true
            let isDeferred = isPending ? true : try await isBeingCopied(device.id)
            if isDeferred { absent.insert(device.id) } else { try await plug(device, among: there) }
        }
        try await applyDiskLimits(of: definition, except: absent)
        let nodes = try await monitor.execute(.queryNamedBlockNodes)
        for (device, disk) in zip(disks, definition.disks) {
            let isThin = disk.isThin == true
            let room = isThin ? machine.room(of: disk.name) : disk.byteCount
            let name = isThin ? DiskAttachment.fileNode(of: device.id) : device.id
            guard let node = nodes.first(where: { $0.nodeName == name }), node.image.virtualSizeBytes < room else { continue }
            try requireDirectDevices()
            guard try await monitor.reopen(name, as: device.blockNodeOptions, among: nodes) else { continue }
            if !isThin { try await monitor.execute(.blockResize(nodeName: name, to: room)) }
        }
        for (index, drive) in (definition.cdroms ?? []).enumerated() {
            try await load(MachineDevice(cdrom: index, of: definition, drive.image.flatMap { attachments[$0.attachmentKey] }), nodes)
        }
        // Last, because a rollback cannot remove them.
        try await monitor.hotAdd(toMatch: definition)
        noteFollowed(machine)
        try await resizeThinDisks()
    }

    /// A disk or adapter that is opened beside the checkpoint relay would release output that no standby has.
    private func requireDirectDevices() throws {
        guard process.usesCheckpointRelay else { return }
        throw UnsavableDevices(
            description: "The disks and adapters of \(machine.name) cannot change while it runs with fault tolerance. Restart the VM.")
    }

    private func isBeingCopied(_ id: String) async throws -> Bool {
        let tops = [DiskCopy(disk: id).top, DiskCopy(disk: id, isPass: true).top]
        return try await monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName).contains(where: tops.contains)
    }

    /// Returns the disks and adapters of a definition that QEMU lacks.
    package func missingDevices(of definition: VMDefinition) async throws -> [VMDevice] {
        let present = Set(try await monitor.execute(.qomList(Self.devices)).map(\.name))
        return definition.deviceIDs.sorted { $0.key < $1.key }.filter { !present.contains($0.key) }.map(\.value)
    }

    /// Sets or removes the limits of every disk, except those with the given QEMU IDs.
    func applyDiskLimits(of definition: VMDefinition, except absent: Set<String> = []) async throws {
        for (disk, port) in zip(definition.disks, definition.diskPorts) where !absent.contains(MachineDevice.diskID(port)) {
            let device = "\(Self.devices)/\(MachineDevice.diskID(port))" + (disk.effectiveBus == .virtio ? "/virtio-backend" : "")
            try await monitor.execute(.throttle(device: device, iops: disk.iopsLimit, bytesPerSecond: disk.bytesPerSecondLimit))
        }
    }

    /// Takes devices out of the guest, by their names at QEMU.
    ///
    /// - Throws: ``DeviceHeld`` when the guest does not let go of one.
    package func unplug(_ ids: Set<String>) async throws {
        for id in ids.sorted() {
            var asked: ContinuousClock.Instant?
            try await poll(within: Self.patience, every: .milliseconds(50), else: DeviceHeld(device: id)) {
                guard let device = try await removableDevice(for: id) else { return true }
                if asked.map({ ContinuousClock.now - $0 > .seconds(5) }) ?? true {
                    try await ask(toLetGoOf: device, isFirst: asked == nil)
                    asked = .now
                }
                return false
            }
            try await removeFreedBackends(of: id)
        }
    }

    /// The device to remove for a disk or adapter; nil if it is gone.
    ///
    /// A SCSI disk is removed with its controller, because QEMU would remove the disk alone without asking the guest.
    func removableDevice(for id: String) async throws -> String? {
        let present = Set(try await monitor.execute(.qomList(Self.devices)).map(\.name))
        return [MachineDevice.controllerID(of: id), id].first { present.contains($0) }
    }

    /// Throws if saving the device state would crash QEMU, or if the state lacks a device. Call it after the guest has stopped.
    package func requireSavableDevices() async throws {
        // QEMU reports a removal with a delay, so a pending one is always checked.
        if mayNeed(.deviceCheck) || machine.pendingRemovals != nil, let device = try await missingDevices(of: machine.definition).first {
            throw UnsavableDevices(description: "The guest of \(machine.name) has just released \(device). Try again.")
        }
        guard let reason = machine.definition.failedRequestObstacle else { return }
        if try await monitor.mayHaveFailedDiskRequest() { throw UnsavableDevices(description: reason) }
    }

    /// QEMU lets go of what stands behind a device a moment after the device is gone: its memory has to be out of all processors' sight first.
    private func removeFreedBackends(of id: String) async throws {
        try await retry(within: .seconds(5), every: .milliseconds(50)) { () async throws(QMPError) in
            try await removeBackends(of: id)
        } if: {
            $0.isRefusal
        }
    }

    /// Asked again while that is under way, QEMU refuses.
    private func ask(toLetGoOf id: String, isFirst: Bool) async throws(QMPError) {
        do throws(QMPError) { try await monitor.execute(.deviceDel(id: id)) } catch {
            guard case .refused(let kind, let text, _) = error else { throw error }
            // The request of an earlier command can be pending, and the guest can complete it at any time.
            guard !isFirst || kind == "DeviceNotFound" || text.contains("already in the process of unplug") else { throw error }
        }
    }

    private func plug(_ device: MachineDevice, among present: Set<String>) async throws {
        try requireDirectDevices()
        // What an attempt left that broke off.
        try await removeBackends(of: device.id)
        do {
            for options in device.blockNodeOptions { try await monitor.execute(.blockdevAdd(Self.members(options))) }
            if let options = device.networkOptions { try await monitor.execute(.netdevAdd(Self.members(options))) }
            if let controller = device.controllerOptions, !present.contains(controller.id) {
                try await monitor.execute(.deviceAdd(Self.members(controller.json)))
            }
            try await monitor.execute(.deviceAdd(Self.members(device.deviceOptions)))
        } catch {
            // The first error says more than what comes of taking it back.
            try? await removeBackends(of: device.id)
            throw error
        }
    }

    /// Removes what stands behind a device that is not there. Safe to repeat.
    func removeBackends(of id: String) async throws(QMPError) {
        let nodes = Set(try await monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName))
        for name in [id, DiskAttachment.fileNode(of: id)] {
            for node in [name, name + "-lun", name + "-more"] where nodes.contains(node) {
                try await monitor.execute(.blockdevDel(nodeName: node))
            }
        }
        if let tap = MachineDevice.networkID(of: id) { try await monitor.attempt(.netdevDel(id: tap)) }
    }

    /// Changes what is in a drive, if it is something else.
    private func load(_ drive: MachineDevice, _ nodes: [QMPBlockNode]) async throws {
        let options = try drive.blockNodeOptions.map(Self.members)
        let isThere = nodes.first { $0.nodeName == drive.id + "-lun" || $0.nodeName == drive.id + "-more" }
        // The name of the export, or the device, is a part of what QEMU calls the file.
        let export = options.first?["export"] ?? options.first?["filename"]
        if case .text(let name)? = export, isThere?.image.filename.contains(name) == true { return }
        if export == nil, isThere == nil { return }
        try await monitor.execute(.openTray(id: drive.id))
        try await monitor.execute(.removeMedium(id: drive.id))
        try await removeBackends(of: drive.id)
        for node in options { try await monitor.execute(.blockdevAdd(node)) }
        if !options.isEmpty { try await monitor.execute(.insertMedium(id: drive.id, nodeName: drive.id)) }
        try await monitor.execute(.closeTray(id: drive.id))
    }

    package static func members(_ json: String) throws -> [String: JSONValue] {
        try JSONDecoder().decode([String: JSONValue].self, from: Data(json.utf8))
    }
}

extension VMDefinition {
    /// The disks and adapters by their ID in QEMU.
    package var deviceIDs: [String: VMDevice] {
        Dictionary(zip(diskPorts.map(MachineDevice.diskID) + interfacePorts.map(MachineDevice.interfaceID), devices)) { first, _ in first }
    }
}

/// A guest that does not let go of a device.
package struct DeviceHeld: Error, CustomStringConvertible {
    package var device: String
    package init(device: String) { self.device = device }
    package var description: String {
        "The guest did not release \(device). The device may be in use, or the guest may still be booting. "
            + "Unmount it in the guest and try again."
    }
}

/// The device state of a VM cannot be migrated or saved now.
struct UnsavableDevices: Error, CustomStringConvertible {
    var description: String
}
