import ClusterModel
import Foundation
import Logging
import Membership
import NodeContext
import NodeStorage
import QEMU
import QMP
import VMProcess

/// Moves the TPM state of a VM that was migrated to this node onto its volume.
package enum TPMTransfer {
    /// Brings what a machine's TPM has kept on this node so far to its volume, where it keeps everything from then on. Safe to repeat.
    ///
    /// Only once the machine is this node's. A machine runs also when that fails: its TPM works, and this is done at the next look.
    package static func settleTPM(_ vm: isolated some VMHandle, _ local: LocalMachine) async {
        guard local.machine.definition.hasTPM, await local.mayNeed(.settledTPM) else { return }
        do {
            try await bringTPMState(vm, of: local, isOwner: true)
            await local.note(.settledTPM, isMet: true)
        } catch {
            vm.logger.error("failed to save the TPM state to the volume", metadata: ["vm": "\(vm.name)", "reason": "\(error)"])
        }
    }

    /// Connects the TPM's storage daemon to the volume before the guest is paused. It writes nothing. `settleTPM` repeats it after a failure.
    static func openVolume(_ vm: isolated some VMHandle, _ local: LocalMachine) async {
        do { try await bringTPMState(vm, of: local, isOwner: false) } catch { vm.log("failed to open the volume for the TPM", error) }
    }

    private static func bringTPMState(_ vm: isolated some VMHandle, of local: LocalMachine, isOwner: Bool) async throws {
        let (machine, folder) = (local.machine, local.process.folder)
        let arrived = MachineTPM.arrivedState(in: folder)
        guard let variables = machine.firmwareVariables, FileManager.default.fileExists(atPath: arrived) else { return }
        let monitor = try await QMPClient.connect(to: MachineTPM.storageSocket(in: folder), within: .seconds(2), logger: vm.logger)
        do {
            let known = try await monitor.execute(.queryNamedBlockNodes)
            // Done already, by a service that ended then: what is on the volume is newer.
            if known.contains(where: { $0.file.contains(arrived) }) {
                if !known.contains(where: { $0.nodeName == MachineTPM.extentNode }) {
                    let attachments = try await vm.storage.attachments(
                        of: machine, for: local.process.user, images: vm.registry.state?.images ?? [:])
                    guard let attachment = attachments.firmwareVariables else { return await monitor.close() }
                    let nodes = MachineTPM(beside: attachment, isIncoming: true).nodesOnVolume
                    for options in try nodes.opened.map(LocalMachine.members) {
                        if known.contains(where: { .string($0.nodeName ?? "") == options["node-name"] }) { continue }
                        try await monitor.execute(.blockdevAdd(options))
                    }
                }
                guard isOwner else { return await monitor.close() }
                let state = try Data(contentsOf: URL(filePath: arrived)).dropFirst(Int(MachineTPM.stateOffset))
                let bytes = try await vm.storage.bytes(of: [variables])
                try await bytes.write([UInt8](state), at: MachineTPM.stateOffset)
                try await bytes.synchronize()
                try await monitor.execute(.blockdevReopen(LocalMachine.members(MachineTPM.stateOnVolume)))
                try await monitor.execute(.blockdevDel(nodeName: "tpm-arrived"))
            }
            try FileManager.default.removeItem(atPath: arrived)
        } catch {
            await monitor.close()
            throw error
        }
        await monitor.close()
    }
}
