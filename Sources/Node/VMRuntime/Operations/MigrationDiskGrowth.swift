import ClusterAPI
import ClusterModel
import Foundation
import Logging
import MachineRules
import MigrationRules
import NodeContext
import NodeHost
import NodeStorage
import QMP
import VMMigration
import VMProcess

/// Grows thin disks before a migration. They cannot grow during it, because the destination opens them with the extents of the offer.
enum MigrationDiskGrowth {
    private static let sampleInterval = Duration.milliseconds(400)
    /// A slow link, used only to decide whether the real one is worth measuring: 1 Gbit/s.
    private static let assumedBitsPerSecond: UInt64 = 1_000_000_000

    /// Gives each thin disk the space that the guest is predicted to fill during the migration.
    ///
    /// If the volume has too little space, the migration continues with a warning.
    /// - Throws: If QEMU may have other extents than the offer would name.
    static func grow(_ vm: isolated some VMHandle, for order: MigrationOrder, to peer: any PeerOperations) async throws(APIError) {
        guard vm.stored.machine.definition.hasThinDisks else { return }
        // The lock also waits for `growDisksWhileQueued()`.
        try await vm.withOperationLock(for: .step) { () async throws(APIError) in
            guard let local = vm.local, await local.state == .running else { return }
            do {
                let needed = try await predictedGrowth(vm, of: local, for: order, to: peer)
                if !needed.isEmpty, let machine = try await vm.allocator.change(.extend(machine: vm.name, disks: needed)).machine {
                    try vm.update { $0.machine = machine }
                    vm.logger.info("thin disks grown for a migration", metadata: ["vm": "\(vm.name)", "bytes": "\(needed)"])
                }
            } catch  where !Task.isCancelled {
                vm.recordCondition(
                    vm.name,
                    "The thin disks of \(vm.name) could not be grown before its migration: \(error) If one fills up, \(vm.name) pauses until "
                        + "the migration ends.")
            } catch { throw vm.translate(error, while: "Growing the thin disks of \(vm.name)") }
            let disks = vm.stored.machine.definition.disks.map(\.name)
            guard disks.map(local.machine.room(of:)) != disks.map(vm.stored.machine.room(of:)) else { return }
            do { try await vm.followDefinition() } catch { throw vm.translate(error, while: "Growing the thin disks of \(vm.name)") }
        }
    }

    /// Returns the bytes to add, by disk name.
    private static func predictedGrowth(
        _ vm: isolated some VMHandle, of local: LocalMachine, for order: MigrationOrder, to peer: any PeerOperations
    ) async throws -> [String: UInt64] {
        let memoryBytes = local.touchedBytes
        func firstPass(at bitsPerSecond: UInt64) -> Duration {
            .seconds(Double(memoryBytes) * 8 / Double(max(min(bitsPerSecond, order.bandwidthBitsPerSecond ?? .max), 1)))
        }
        guard order.kind == .live, vm.stored.machine.moves == nil, firstPass(at: Self.assumedBitsPerSecond) > ThinDiskGrowth.shortMigration
        else { return [:] }
        var samples = [try await local.monitor.execute(.queryBlockStatistics)]
        for _ in 0..<3 {
            try await Task.sleep(for: Self.sampleInterval)
            samples.append(try await local.monitor.execute(.queryBlockStatistics))
        }
        let linkBytesPerSecond = try await LinkTest.send(to: peer.openLinkTest())
        // Concurrent migrations share the link.
        let duration = firstPass(at: linkBytesPerSecond * 8) * max(vm.tools.departures.sharers, 1)
        let nodes = try await local.monitor.execute(.queryNamedBlockNodes)
        var needed: [String: UInt64] = [:]
        for thin in await local.thinDisks {
            let growth = ThinDiskGrowth(
                allocatedBytes: vm.stored.machine.room(of: thin.disk.name), diskBytes: thin.disk.byteCount,
                hasSnapshots: nodes.first { $0.nodeName == thin.node }?.image.snapshots?.isEmpty == false)
            let ends = samples.compactMap { sample in sample.first { $0.nodeName == thin.file }?.writtenEnd }
            let bytes = growth.bytesToAdd(writtenEnds: ends, every: Self.sampleInterval, firstPass: duration)
            if bytes > 0 { needed[thin.disk.name] = bytes }
        }
        return needed
    }
}
