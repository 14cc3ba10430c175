import DiskImages
import Foundation

/// Keeps all points while a guest writes to the disks (decision 0072).
extension RecoveryPointStore {
    /// The disks that points read, with the size that they need. Keep a snapshot of each before a guest writes to it.
    public var backingDisks: [String: UInt64] {
        shared.snapshot.checkpoint.catalog.entries.reduce(into: [:]) { sizes, entry in
            for (name, size) in entry.point.diskByteCounts { sizes[name] = entry.maps[name]?.isComplete == true ? nil : size }
        }
    }

    /// Completes pending writes, and copies the nonzero blocks of some disks into the journal, so that they are no ``backingDisks``.
    /// It copies all of them or none. Cycles can continue if the failover does not happen.
    public func prepareFailover(copying names: Set<String>) async throws {
        try await change { history in
            self.endCycle()
            try await history.finishPendingWork()
            try await history.discardStaged()
            for name in names.sorted() {
                if let index = history.catalog.lastIndex(with: name) { try await history.preserve(name, at: index) }
            }
            try await history.journal.ensureReserve(for: history.catalog)
            try await history.save()
        }
    }

    /// Writes a point to the disks of a guest, durably, and keeps all other points.
    ///
    /// - Parameters:
    ///   - targets: The disks of the point. Each of the ``backingDisks`` must equal its snapshot.
    ///   - areUnchanged: Whether nothing has written to any target since ``prepareFailover(copying:)``. Otherwise, the copied disks
    ///     are written completely.
    public func restore(_ id: UUID, to targets: [String: any ImageBytes], areUnchanged: Bool) async throws {
        try await change { history in
            var catalog = history.catalog
            let index = try catalog.index(of: id)
            let point = catalog.entries[index].point
            if areUnchanged, let base = catalog.baseIndex {
                for name in catalog.attachedDisks { catalog.entries[base].maps[name] = nil }
            }
            for (name, size) in point.diskByteCounts.sorted(by: { $0.key < $1.key }) {
                guard let bytes = targets[name], bytes.byteCount >= size else {
                    throw RecoveryPointError.missingDisk(name, byteCount: size)
                }
                let target = BlockDevice(bytes: bytes, blockSize: self.shared.blockSize)
                try await history.read(catalog.chain(from: index, disk: name), of: name, byteCount: size, for: target) {
                    try await target.write($0)
                }
                try await target.clear(from: size)
                try await bytes.synchronize()
            }
            history.catalog.retireDisks(except: point)
            try await history.save()
        }
    }
}
