import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import Logging
import NodeContext
import RecoveryPoints
import VMRuntime

/// The recovery points of an uncommitted failover (decisions 0072 and 0093). A thin disk keeps the newest point in a snapshot, and the
/// journal has a copy of each thick disk. Callers that make changes hold the lock of the replica.
struct KeptPoints: SitePart {
    private static let snapshot = UncommittedFailover.snapshotName

    let disks: ReplicaDisks

    var runtime: SiteRuntime { disks.runtime }

    /// Makes the points of a replica independent of later writes to its disks. After a failure, replication can continue.
    ///
    /// - Parameter converted: The thick disks that become thin. The other thick disks are copied.
    func preserve(converting converted: [VMDisk]) async throws {
        // An earlier attempt may have left the snapshot of an older point.
        try await deleteSnapshots()
        do {
            // The conversion comes after all allocations, so that a full volume leaves the disks thick.
            try await disks.allocateConversion(of: converted)
            let thin = try await Set((disks.entry().machine.storedDisks.filter { $0.isThin == true } + converted).map(\.name))
            let backing = try await disks.withStore { store in
                try await store.prepareFailover(copying: Set(store.backingDisks.keys).subtracting(thin))
                return store.backingDisks.keys.sorted()
            }
            try await disks.convertInPlace(converted)
            for name in backing { try await image(of: name).takeSnapshot(Self.snapshot) }
        } catch {
            let cause = translate(error, while: "Keeping the recovery points of \(disks.verified.name)")
            do {
                try await deleteSnapshots()
                try await disks.freeUnusedExtents()
            } catch { await disks.vm.log("failed to clean up after a failed failover", error) }
            throw cause
        }
    }

    /// Gives a stopped VM the definition and the disks of a point, and then allows it to start.
    ///
    /// - Parameter isFirst: Whether the call directly follows ``preserve(converting:)``. Otherwise, the disks can have any content.
    func restore(_ point: StoredPoint, isFirst: Bool) async throws {
        let change = try await ReplicaReconfiguration(disks, revertingTo: point)
        if change.isNeeded { try await change.apply() }
        let machine = try await disks.entry().machine
        let targets = point.diskByteCounts.map { machine.storedDisk($0.key) ?? VMDisk(name: $0.key, byteCount: $0.value) }
        try await disks.withJournal { store in
            for disk in targets where !isFirst && store.backingDisks[disk.name] != nil {
                try await image(of: disk.name).revert(to: Self.snapshot)
                // The revert has also restored the size of the snapshot.
                try await disks.resizeImage(of: disk)
            }
            try await disks.open(targets, besides: [:]) { try await store.restore(point.id, to: $0, areUnchanged: isFirst) }
        }
        try await disks.shrink(to: point)
        try await record(.finishRestore(point: point.id))
    }

    /// Opens the store on the snapshots, so that its points can be read while the guest runs.
    func withStore<Value: Sendable>(_ body: @Sendable (RecoveryPointStore) async throws -> Value) async throws -> Value {
        try await disks.withJournal { store in
            try await openSnapshots(store.backingDisks, besides: [:]) { snapshots in
                try await store.setDisks(snapshots)
                return try await body(store)
            }
        }
    }

    /// Deletes the unpinned points and the snapshots, and ends the failover in the log. It is safe to repeat.
    ///
    /// - Returns: False if it has paused while it copied the pinned points. Nothing was deleted then.
    @discardableResult
    func commit(pausingIf shouldPause: @Sendable () -> Bool = { false }) async throws -> Bool {
        let name = disks.verified.name
        while try await replicas.journal(of: disks.entry())?.uncopiedPinnedPoints.isEmpty == false {
            do { _ = try await withStore { try await $0.copyPinnedPoints(pausingIf: shouldPause) } } catch {
                let cause = translate(error, while: "Copying the pinned recovery points of \(name)")
                throw self.error(cause.code, "\(cause.message)\nFree volume space, or delete the point. See: apus replica points \(name)")
            }
            if shouldPause() { return false }
        }
        _ = try await disks.withJournal { try await $0.detach() }
        if disks.verified.isStandby {
            try await deleteSnapshots()
        } else {
            try await Snapshots.remove(disks.vm, SnapshotName(Self.snapshot))
        }
        try await record(.commitFailover)
        return true
    }

    /// The log accepts a repetition of these changes.
    private func record(_ change: ReplicationChange) async throws { try await disks.vm.commit(change) { _ in false } }

    private func deleteSnapshots() async throws {
        for disk in try await disks.entry().machine.storedDisks where disk.isThin == true {
            try await image(of: disk.name).deleteSnapshot(Self.snapshot)
        }
    }

    private func image(of name: String) async throws -> ThinImage {
        guard let disk = try await disks.entry().machine.storedDisk(name), disk.isThin == true else {
            throw error(.failed, "\(disks.verified.name) no longer has the thin disk \(name), which its recovery points need.")
        }
        return try await disks.image(of: name).growing { minimum in
            try await disks.grow(name, to: minimum, preferred: minimum + ThinRoom.next(after: minimum, for: disk.byteCount))
        }
    }

    /// It is recursive, because a snapshot is open only inside a closure.
    private func openSnapshots<Value: Sendable>(
        _ sizes: [String: UInt64], besides opened: [String: any ImageBytes],
        _ body: @Sendable ([String: any ImageBytes]) async throws -> Value
    ) async throws -> Value {
        guard let (name, size) = sizes.first(where: { opened[$0.key] == nil }) else { return try await body(opened) }
        // After a migration, the new owner can delete the snapshot.
        let validate: @Sendable () async throws -> Void = { _ = try await disks.entry() }
        return try await image(of: name).withSnapshot(Self.snapshot, byteCount: size, validate: validate) { bytes in
            try await openSnapshots(sizes, besides: opened.merging([name: bytes]) { $1 }, body)
        }
    }
}
