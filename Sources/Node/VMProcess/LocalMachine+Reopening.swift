import ClusterModel
import Logging
import QEMU
import QMP

/// Switches a running VM to the current exports of its storage. QEMU completes the requests in progress first.
extension LocalMachine {
    package func reopen(_ disks: Set<String>, of machine: VirtualMachine, _ attachments: [String: DiskAttachment]) async throws {
        try await monitor.addSecrets(of: attachments.values, for: process)
        let nodes = try await monitor.execute(.queryNamedBlockNodes)
        for (index, disk) in machine.definition.disks.enumerated() where disks.contains(disk.name) {
            guard let attachment = attachments[disk.name] else { throw CommandLineError.noAttachment(machine.name, disk: disk.name) }
            let device = MachineDevice(disk: index, of: machine.definition, attachment, layout: process.layout)
            try await monitor.reopen(
                disk.isThin == true ? DiskAttachment.fileNode(of: device.id) : device.id, as: device.blockNodeOptions, among: nodes)
        }
    }

    /// Also reopens the UEFI variables, if they are among `disks` and `attachments`.
    package func reopen(
        _ disks: Set<String>, of machine: VirtualMachine, _ attachments: [String: DiskAttachment], logger: Logger
    ) async throws {
        try await reopen(disks, of: machine, attachments)
        let name = VirtualMachine.firmwareVariablesName
        guard disks.contains(name), machine.definition.firmware == .uefi, let variables = attachments[name] else { return }
        try await reopenFirmwareVariables(variables, logger: logger)
    }

    package func reopenDrives(of definition: VMDefinition, _ attachments: [String: DiskAttachment]) async throws {
        let nodes = try await monitor.execute(.queryNamedBlockNodes)
        for (index, drive) in (definition.cdroms ?? []).enumerated() {
            let device = MachineDevice(cdrom: index, of: definition, drive.image.flatMap { attachments[$0.attachmentKey] })
            try await monitor.reopen(device.id, as: device.blockNodeOptions, among: nodes)
        }
    }

    /// Includes the TPM state, which is in the same extent but is served by another process.
    package func reopenFirmwareVariables(_ attachment: DiskAttachment, logger: Logger) async throws {
        try await monitor.addSecrets(of: [attachment], for: process)
        try await monitor.reopen(
            DiskAttachment.firmwareVariablesNode, as: attachment.firmwareVariablesOptions, among: monitor.execute(.queryNamedBlockNodes))
        guard machine.definition.hasTPM else { return }
        let daemon = try await QMPClient.connect(to: MachineTPM.storageSocket(in: process.folder), within: .seconds(5), logger: logger)
        do {
            try await daemon.addSecrets(of: [attachment], for: process)
            let options = MachineTPM(beside: attachment, isIncoming: false).nodesOnVolume.opened
            try await daemon.reopen(MachineTPM.extentNode, as: options, among: daemon.execute(.queryNamedBlockNodes))
        } catch {
            await daemon.close()
            throw error
        }
        await daemon.close()
    }
}

extension QMPClient {
    /// Replaces the protocol node below a block node, whose export has grown or moved.
    ///
    /// - Parameters:
    ///   - name: The block node.
    ///   - json: The options of the protocol node and of the block node.
    ///   - nodes: The existing block nodes.
    /// - Returns: False if there is nothing to replace, as in an empty drive.
    @discardableResult
    package func reopen(_ name: String, as json: [String], among nodes: [QMPBlockNode]) async throws -> Bool {
        var options = try json.map(LocalMachine.members)
        guard options.count >= 2 else { return false }
        // The protocol node alternates between two names.
        let names = [name + "-lun", name + "-more"]
        var existing = names.filter { name in nodes.contains { $0.nodeName == name } }
        // An interrupted attempt leaves both. QEMU refuses to delete the one in use.
        if existing.count == 2 { existing = try await removeUnused(of: existing) }
        let old = existing.last == names[1] ? 1 : 0
        options[0]["node-name"] = .text(names[1 - old])
        options[1]["file"] = .text(names[1 - old])
        try await execute(.blockdevAdd(options[0]))
        do { try await execute(.blockdevReopen(options[1])) } catch {
            _ = try? await execute(.blockdevDel(nodeName: names[1 - old]))
            throw error
        }
        try await execute(.blockdevDel(nodeName: names[old]))
        return true
    }

    /// - Returns: The block nodes that are in use.
    package func removeUnused(of names: [String]) async throws -> [String] {
        var used: [String] = []
        for name in names where try await !attempt(.blockdevDel(nodeName: name)) { used.append(name) }
        return used
    }
}
