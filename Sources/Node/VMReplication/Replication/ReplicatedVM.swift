import ClusterModel
import DiskImages
import Executors
import Foundation
import Logging
import MachineRules
import NodeContext
import NodeStorage
import QEMU
import VMProcess
import VMRuntime

/// The access of a replication cycle to its VM. It holds the operation lock only for a few monitor commands, and never queues for it.
struct ReplicatedVM: Sendable {
    let controller: any SiteHandle
    /// False during a planned move, which excludes other operations itself.
    let takesLock: Bool

    init(_ controller: any SiteHandle, takesLock: Bool) { (self.controller, self.takesLock) = (controller, takesLock) }

    /// Runs `body` when no operation works on the VM, or beside a bulk copy.
    func whenIdle<Value: Sendable>(within limit: Duration = .seconds(60), _ body: @Sendable () async throws -> Value) async throws -> Value
    {
        guard takesLock else { return try await body() }
        let result = try await poll(within: limit, every: .milliseconds(20), else: CycleInterruption.operation) {
            () -> Result<Value, any Error>? in
            guard let local = await controller.local else { return await Self.ifIdle(controller, body) }
            // Wait for the freeze of a backup without the lock, so that thin disks can grow while the guest flushes.
            return await local.setupGate.run { await Self.ifIdle(controller, body) }
        }
        return try result.get()
    }

    /// Returns nil if the lock is not available.
    private static func ifIdle<Value: Sendable>(
        _ vm: isolated some SiteHandle, _ body: @Sendable () async throws -> Value
    ) async -> Result<Value, any Error>? {
        guard vm.isOwned, !vm.isMigrating else { return .failure(CycleInterruption.operation) }
        return await vm.ifFree(for: .replicate) {
            await vm.yielding { await Result { () async throws in try await body() } } ?? .failure(CycleInterruption.operation)
        }
    }

    /// Reads the ownership record. A node that has lost the VM may have read disks that the new owner was writing.
    ///
    /// - Returns: The ownership epoch.
    @discardableResult
    func confirmOwnership() async throws -> UInt64 {
        let record = try await controller.registry.read(controller.stored.machine)
        guard record.owner == controller.node else { throw CycleInterruption.operation }
        return record.epoch
    }

    /// Reads the UEFI variables and the TPM state; nil if the VM has neither.
    func firmware() async throws -> [UInt8]? {
        let location = await controller.stored.machine.location(of: VirtualMachine.firmwareVariablesName)
        guard !location.extents.isEmpty else { return nil }
        // After a migration, the TPM state is in this file until it is written to the volume.
        if let folder = await controller.local?.process.folder, access(MachineTPM.arrivedState(in: folder), F_OK) == 0 {
            throw CycleInterruption.operation
        }
        let content = await Result { () async throws in
            try await controller.storage.content(of: location).read(at: 0, count: Int(location.payloadByteCount))
        }
        // A disk move may have freed or erased the extent during the read.
        guard await controller.stored.machine.location(of: VirtualMachine.firmwareVariablesName) == location else {
            throw CycleInterruption.operation
        }
        return try content.get()
    }

    /// Removes the bitmaps. After a failure, they remain until QEMU exits.
    func endTracking() async {
        do {
            try await whenIdle { if let local = await controller.local { try await ChangeTracker(local).keep(only: []) } }
        } catch { await controller.log("failed to remove the replication bitmaps", error, .info) }
    }
}
