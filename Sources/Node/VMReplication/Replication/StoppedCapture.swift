import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import NodeStorage
import VMRuntime

/// Captures the disks of a VM without QEMU. It reads without the operation lock, and ends if the VM starts or changes.
struct StoppedCapture {
    let vm: ReplicatedVM
    let machine: VirtualMachine
    let transfer: BlockTransfer

    /// Sends everything that differs from the replica's newest point, `base`.
    func run(from base: UUID?) async throws -> CompletedCycle {
        let controller = vm.controller
        let revision = try await vm.whenIdle {
            guard await controller.process == nil, machine.reverting == nil else { throw CycleInterruption.operation }
            if let problem = await controller.logEntry?.incompleteFailoverProblem { throw APIError(.refused, problem) }
            return await controller.copies.revision
        }
        let validate = { @Sendable () async throws in
            guard await controller.copies.revision == revision, await controller.stored.machine == machine else {
                throw CycleInterruption.operation
            }
        }
        let epoch = try await vm.confirmOwnership()
        let known = await Baselines.current(controller, epoch: epoch)
        let resumed = await transfer.checkpoint.flatMap { checkpoint in
            machine.definition.disks.allSatisfy { known?.changes(of: $0.name, since: checkpoint.point) == [] } ? checkpoint : nil
        }
        let point = resumed?.point ?? UUID()
        // The baseline keeps both points, because the cycle can fail, or its acknowledgment can be lost.
        try await vm.whenIdle {
            try await validate()
            try await Baselines.record(controller, point, keeping: base, epoch: epoch)
        }
        if resumed != nil || base.flatMap({ known?.knows($0) }) != true { try await transfer.keepReceivedBlocks() }
        for disk in machine.definition.disks {
            if let changes = known?.changes(of: disk.name, since: base) {
                await transfer.add(changed: changes, of: disk.name)
            } else {
                await transfer.add(unverified: [0..<disk.byteCount], of: disk.name)
            }
        }
        if let resumed { await transfer.resumePass(resumed) } else { await transfer.beginPass(point) }
        for disk in machine.definition.disks {
            guard await transfer.firstUnsentOffset(of: disk.name) != nil else { continue }
            do { try await send(disk, validate) } catch {
                try await validate()
                throw error
            }
        }
        let cycle = CompletedCycle(capturing: point)
        let firmware = try await vm.firmware()
        guard try await vm.confirmOwnership() == epoch else { throw CycleInterruption.operation }
        try await vm.whenIdle(validate)
        try await transfer.send(firmware: firmware)
        return cycle
    }

    private func send(_ disk: VMDisk, _ validate: @escaping @Sendable () async throws -> Void) async throws {
        try await vm.controller.storage.open(disk, of: machine).withBytes { bytes in
            try await transfer.send(from: [disk.name: StoredDisk(bytes: bytes, validate: validate)])
        }
    }
}
