import ClusterModel
import Executors
import Foundation
import NBDClient
import QEMU
import QMP

/// Reads the allocation of thin disks, which QEMU reports only over NBD.
extension LocalMachine {
    private static let allocationBitmap = "allocated"
    private static let granularity: UInt64 = 1 << 20

    /// Prepares the job of a copy. The caller must be inside ``copyGate``.
    func prepareJob(for copy: DiskCopy) async throws -> QMPBackupJob {
        var job = QMPBackupJob(id: copy.target, source: copy.view, target: copy.target)
        guard thinDisks.contains(where: { $0.node == copy.disk }) else { return job }
        if monitor.greeting.version.major < 10 {
            // In QEMU 7.2, a view reports the block status of the live disk. If the guest zeroes a block, the job would zero the copy
            // that the filter has made. Without block status, the job reads each cluster of 64 KiB, and the writer detects the zeros.
            let rule = JSONValue.object(["event": "none", "iotype": "block-status", "immediately": true])
            try await monitor.execute(
                .blockdevAdd([
                    "driver": "blkdebug", "node-name": .text(copy.reader), "image": .text(copy.view), "inject-error": .list([rule]),
                ]))
            try await monitor.execute(
                .blockdevAdd(["driver": "raw", "node-name": .text(copy.writer), "file": .text(copy.target), "detect-zeroes": "on"]))
            (job.source, job.target, job.workers) = (copy.reader, copy.writer, 32)
        }
        job.bitmap = try await addAllocationBitmap(of: copy, to: job.source)
        return job
    }

    /// Adds a bitmap with the data ranges of a view, and returns its name. It can omit ranges that the filter has already copied.
    ///
    /// Without it, a job writes zeros for the entire nominal size. `sync=top` does not help, because a view reports all ranges as allocated.
    private func addAllocationBitmap(of copy: DiskCopy, to node: String) async throws -> String? {
        let (bitmap, granularity) = (Self.allocationBitmap, UInt32(Self.granularity))
        var size: UInt64 = 0
        var ranges: [Range<UInt64>] = []
        try await withClient(of: copy.view, writable: false) { client, byteCount in
            size = byteCount
            ranges = try await Self.dataRanges(of: client, byteCount: byteCount)
        }
        // No command sets bits, but discards on an empty node do.
        let empty = JSONValue.object(["driver": "null-co", "size": .integer(Int64(size))])
        try await monitor.execute(.blockdevAdd(["driver": "raw", "node-name": .text(copy.map), "discard": "unmap", "file": empty]))
        try await monitor.execute(.bitmapAdd(bitmap, to: copy.map, granularity: granularity))
        try await withClient(of: copy.map, writable: true) { client, _ in
            for range in ranges {
                try Task.checkCancellation()
                try await client.discard(range)
            }
        }
        // Discards are advisory. If QEMU has ignored one, the job must copy everything.
        let marked = try await monitor.execute(.queryNamedBlockNodes).first { $0.nodeName == copy.map }?.bitmaps?.first?.dirtyBytes
        guard let marked, marked >= ranges.map(\.count).reduce(0, +) else { return nil }
        try await monitor.execute(
            .bitmapUnion([copy.map: bitmap], to: bitmap, of: node, granularity: granularity, isPersistent: false))
        return bitmap
    }

    /// Returns aligned, disjoint ranges that contain all data. They include some zeros, so that a fragmented disk needs few requests.
    private static func dataRanges(of client: NBDDisk, byteCount: UInt64) async throws -> [Range<UInt64>] {
        var ranges: [Range<UInt64>] = []
        var offset: UInt64 = 0
        while offset < byteCount {
            try Task.checkCancellation()
            let extent = try await client.firstExtent(at: offset, count: min(byteCount - offset, 3 << 30))
            if extent.isZero, extent.length >= granularity {
                offset += extent.length / granularity * granularity
                continue
            }
            var start = offset
            if let last = ranges.last, offset - last.upperBound < 2 * granularity { start = ranges.removeLast().lowerBound }
            let length = max(extent.length, min((offset - start) / 4, 256 << 20), 1)
            offset = min(offset + (length + granularity - 1) / granularity * granularity, byteCount)
            ranges.append(start..<offset)
        }
        return ranges
    }

    /// Loads the L2 tables of a disk into QEMU's cache while the guest runs. It does nothing while a copy or a replication pass exists.
    package func preloadTables(of thin: ThinDisk) async throws {
        let node = thin.node
        try await copyGate.run { () async throws in try await self.readTables(of: node) }
    }

    private func readTables(of node: String) async throws {
        guard !mayNeed(.endOfCopies), !mayNeed(.endOfPass) else { return }
        do {
            try await withClient(of: node, writable: false) { client, byteCount in
                for offset in stride(from: 0, to: byteCount, by: 512 << 20) { _ = try await client.firstExtent(at: offset, count: 512) }
            }
        } catch {
            note(.endOfCopies, isMet: false)
            try await removeCopies()
            throw error
        }
    }

    /// Serves one node to `body`, which also receives its size. After an error, ``removeCopies()`` must stop the server.
    private func withClient(
        of node: String, writable: Bool, _ body: nonisolated(nonsending) (NBDDisk, UInt64) async throws -> Void
    ) async throws {
        try await monitor.execute(.nbdServerStart(path: exportSocket))
        try await monitor.execute(.blockExportAdd(id: DiskCopy.prefix + "allocation", nodeName: node, name: "", writable: writable))
        let client = NBDDisk()
        try await body(client, client.connect(to: exportSocket, user: process.user.userID, timeoutSeconds: 120))
        await client.disconnect()
        try await monitor.execute(.nbdServerStop)
        unlink(exportSocket)
    }
}
