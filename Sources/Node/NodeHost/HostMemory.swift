import ClusterModel

/// What this host's memory is promised to. A guest gets its memory from the kernel when it first touches it, hours after it was started, so what is free
/// now says little about what will be.
package struct HostMemory {
    /// MiB, as all of these.
    package var total: Int
    /// What the machines that run here were promised, with what QEMU itself needs.
    package var promised: Int
    /// What the node can still commit. It is negative if the node has committed too much.
    package var uncommitted: Int
    /// The part of ``uncommitted`` that the host really has. It is lower only with overcommit.
    package var spare: Int
    /// The setting `vmMemory`.
    package var limit: Int?
    /// What VMs with dynamic memory can return; nil without such VMs.
    package var reclaimable: Int?

    /// What a new machine can have.
    package var available: Int { max(uncommitted, 0) }
    /// What a new VM can have after other guests have shrunk.
    package var capacity: Int { available + (reclaimable ?? 0) }
    /// The memory that is kept for the host.
    package var reserve: Int { Self.reserve(of: total) }

    /// Kept for the host itself: the kernel's caches, the services, a backup.
    private static func reserve(of total: Int) -> Int { min(max(total / 32, 256), 4_096) }

    /// The memory that a VM can lock now, in MiB. Overcommit does not increase it.
    package static func pinnableMiB() throws -> Int {
        let host = try HostFacts.memoryMiB()
        return max(host.available - reserve(of: host.total), 0)
    }

    /// Reads the memory of the host.
    ///
    /// - Parameters:
    ///   - commitments: The memory that is committed to each VM, and the ID of its QEMU process if it has one.
    ///   - percent: The share of the host's memory that may be committed.
    ///   - limit: The setting `vmMemory`.
    package init(commitments: [(mebibytes: Int, process: Int32?)], percent: Int, limit: Int?) throws {
        let host = try HostFacts.memoryMiB()
        let untouched = commitments.reduce(0) { $0 + max($1.mebibytes - Int(($1.process.flatMap(HostFacts.residentBytes) ?? 0) >> 20), 0) }
        let extra = host.total * (percent - MemoryPromise.usual) / 100
        (total, self.limit) = (host.total, limit)
        let committed = commitments.reduce(0) { $0 + $1.mebibytes }
        let unused = host.available - Self.reserve(of: host.total)
        let remaining = min(unused - untouched + extra, limit.map { $0 - committed } ?? .max)
        (promised, uncommitted, spare) = (committed, remaining, min(remaining, unused))
    }
}
