import ClusterModel
import DiskImages
import Foundation
import Logging
import NodeContext
import NodeStorage
import QEMU
import VMProcess

/// Moves the TPM state of a VM that was migrated to this node onto its volume.
package enum TPMTransfer {
    /// Brings what a machine's TPM has kept on this node so far to its volume, where it keeps everything from then on. Safe to repeat.
    ///
    /// Only once the machine is this node's. A machine runs also when that fails: its TPM works, and this is done at the next look.
    package static func settleTPM(_ node: some StorageComponent, _ local: LocalMachine) async {
        guard local.machine.definition.hasTPM, await local.mayNeed(.settledTPM) else { return }
        var tpm: IncomingTPM?
        do {
            tpm = try await connect(node, local)
            if let tpm { try await moveState(node, local, tpm) }
            await local.note(.settledTPM, isMet: true)
        } catch {
            node.logger.error(
                "failed to save the TPM state to the volume", metadata: ["vm": "\(local.machine.name)", "reason": "\(error)"])
        }
        await tpm?.close()
    }

    /// Connects to the TPM's storage daemon, and that to the volume, before the guest is paused. It writes nothing.
    ///
    /// - Returns: nil if the VM has no TPM, and after a failure. `settleTPM` then repeats these steps.
    package static func prepare(_ node: some StorageComponent, _ local: LocalMachine) async -> IncomingTPM? {
        var tpm: IncomingTPM?
        do {
            tpm = try await connect(node, local)
            if let tpm { try await openVolume(node, local, tpm) }
            try await tpm?.stageSwitch()
            return tpm
        } catch {
            node.logger.warning("failed to open the volume for the TPM", metadata: ["vm": "\(local.machine.name)", "error": "\(error)"])
            await tpm?.close()
            return nil
        }
    }

    private static func connect(_ node: some StorageComponent, _ local: LocalMachine) async throws -> IncomingTPM? {
        guard let variables = local.machine.firmwareVariables else { return nil }
        let folder = local.process.folder
        if local.machine.encryption != nil, FileManager.default.fileExists(atPath: MachineTPM.arrivedState(in: folder)),
            let plaintext = try await node.openFirmwareVariables(of: local.machine)
        {
            // The first read starts the helper process, which must not happen in the pause.
            _ = try await plaintext.read(at: 0, count: plaintext.blockByteCount)
            return try await IncomingTPM.connect(in: folder, logger: node.logger) {
                try await plaintext.read(at: MachineTPM.stateOffset, count: $0)
            }
        }
        return try await IncomingTPM.connect(in: folder, logger: node.logger) { [storage = node.storage] byteCount in
            try await storage.readWithoutLease(variables, at: MachineTPM.stateOffset, count: byteCount)
        }
    }

    private static func openVolume(_ node: some StorageComponent, _ local: LocalMachine, _ tpm: IncomingTPM) async throws {
        try await tpm.openVolume {
            let attachments = try await node.attachments(of: local.machine, for: local.process.user)
            guard let attachment = attachments.firmwareVariables else { throw CommandLineError.noFirmwareVariables(local.machine.name) }
            return attachment
        }
    }

    private static func moveState(_ node: some StorageComponent, _ local: LocalMachine, _ tpm: IncomingTPM) async throws {
        if try await !tpm.usesVolume, let bytes = try await node.openFirmwareVariables(of: local.machine) {
            try await openVolume(node, local, tpm)
            if let blocks = try await tpm.pendingWrite() {
                node.logger.info(
                    "writing the TPM state to the volume", metadata: ["vm": "\(local.machine.name)", "bytes": "\(blocks.count)"])
                try await bytes.write(blocks, at: MachineTPM.stateOffset)
            }
            // An interrupted attempt may have written the state without a flush.
            try await bytes.synchronize()
            try await tpm.switchToVolume()
        }
        try await tpm.removeLocalFile()
    }
}
