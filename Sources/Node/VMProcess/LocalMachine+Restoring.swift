import ClusterAPI
import ClusterModel
import QEMU
import QMP

/// Copies a backup into the thin disks of a VM that runs from it (decision 0038).
extension LocalMachine {
    /// The error for a copy from the backup that has stopped.
    package static let restoreFailure = APIError(
        .failed, "Failed to read the backup or to write to the volume. The restore is retried automatically.")

    /// Whether QEMU has a job that copies from the backup.
    package func isStreaming() async throws -> Bool {
        let ids = thinDisks.map { DiskAttachment.originNode(of: $0.node) }
        return try await monitor.execute(.queryJobs).contains { ids.contains($0.id) }
    }

    /// Has QEMU copy into its thin disks what they still read from a backup. Safe to repeat.
    ///
    /// - Returns: The copied and total bytes; nil when they read nothing there any more.
    /// - Throws: When it had broken off. It goes on there.
    package func streamOrigins(startsJobs: Bool) async throws -> (done: UInt64, total: UInt64)? {
        let nodes = Set(try await monitor.execute(.queryNamedBlockNodes).compactMap(\.nodeName))
        let jobs = try await monitor.execute(.queryJobs)
        var left: UInt64?
        var hasFailed = false
        for thin in thinDisks {
            let origin = DiskAttachment.originNode(of: thin.node)
            guard nodes.contains(origin) else { continue }
            let job = jobs.first { $0.id == origin }
            if job == nil {
                // Refused as long as the disk reads there.
                if try await monitor.removeUnused(of: [origin]).isEmpty { continue }
                if startsJobs { try await monitor.execute(.blockStream(id: origin, into: thin.node)) }
            } else if job?.status == .paused, try await monitor.attempt(.jobResume(id: origin)) {
                hasFailed = true
            }
            left = (left ?? 0) + thin.disk.byteCount - min(job?.current ?? 0, thin.disk.byteCount)
        }
        if hasFailed { throw Self.restoreFailure }
        let total = thinDisks.reduce(0) { $0 + $1.disk.byteCount }
        return left.map { (total - $0, total) }
    }

    /// Removes the backup from the backing chain of each disk. The ranges that were not copied then read as zeros.
    package func detachOrigins() async throws {
        for thin in thinDisks {
            var options = try Self.members(DiskAttachment.imageOptions(of: thin.node))
            options["backing"] = .null
            try await monitor.execute(.blockdevReopen(options), within: .seconds(15))
        }
    }
}
