import ClusterAPI
import ClusterModel
import MachineRules
import MigrationRules
import NodeHost
import QMP
import VMProcess

/// Predicts how much a guest writes to its thin disks during a migration, from its write rate and the speed of the link.
package enum DiskGrowthForecast {
    private static let sampleInterval = Duration.milliseconds(400)
    /// A slow link, used only to decide whether the real one is worth measuring: 1 Gbit/s.
    private static let assumedBitsPerSecond: UInt64 = 1_000_000_000

    /// Returns the space that each thin disk needs in addition, by disk name.
    package static func bytesToAdd(
        to machine: VirtualMachine, in local: LocalMachine, for order: MigrationOrder, peer: any PeerOperations, departures: Departures
    ) async throws -> [String: UInt64] {
        let memoryBytes = local.touchedBytes
        func firstPass(at bitsPerSecond: UInt64) -> Duration {
            .seconds(Double(memoryBytes) * 8 / Double(max(min(bitsPerSecond, order.bandwidthBitsPerSecond ?? .max), 1)))
        }
        guard order.kind == .live, machine.moves == nil, firstPass(at: Self.assumedBitsPerSecond) > ThinDiskGrowth.shortMigration
        else { return [:] }
        var samples = [try await local.monitor.execute(.queryBlockStatistics)]
        for _ in 0..<3 {
            try await Task.sleep(for: Self.sampleInterval)
            samples.append(try await local.monitor.execute(.queryBlockStatistics))
        }
        let linkBytesPerSecond = try await LinkTest.send(to: peer.openLinkTest())
        // Concurrent migrations share the link.
        let duration = firstPass(at: linkBytesPerSecond * 8) * max(departures.sharers, 1)
        let nodes = try await local.monitor.execute(.queryNamedBlockNodes)
        var needed: [String: UInt64] = [:]
        for thin in await local.thinDisks {
            let growth = ThinDiskGrowth(
                allocatedBytes: machine.room(of: thin.disk.name), diskBytes: thin.disk.byteCount,
                hasSnapshots: nodes.first { $0.nodeName == thin.node }?.image.snapshots?.isEmpty == false)
            let ends = samples.compactMap { sample in sample.first { $0.nodeName == thin.file }?.writtenEnd }
            let bytes = growth.bytesToAdd(writtenEnds: ends, every: Self.sampleInterval, firstPass: duration)
            if bytes > 0 { needed[thin.disk.name] = bytes }
        }
        return needed
    }
}
