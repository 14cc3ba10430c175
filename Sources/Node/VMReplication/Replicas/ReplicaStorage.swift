import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Foundation
import MachineRules
import NodeContext
import NodeStorage
import RecoveryPoints
import VMRuntime

/// The recovery points of the replicas that this node owns. VMs are identified by their UUID.
struct ReplicaStorage: SitePart {
    let runtime: SiteRuntime

    /// The points of a VM, oldest first. A primary has only pinned points, unless its failover is uncommitted.
    /// The call does not wait for an upload.
    func points(_ id: UUID) async throws(APIError) -> [RecoveryPoint] {
        guard let entry = await registry.state?.machine(withID: id) else { return [] }
        return try await translating("Listing the recovery points of \(entry.name)") {
            try await storedPoints(of: entry).filter { try $0.isPinned || entry.uncommittedFailover != nil || $0.isCurrent(for: entry) }
                .map(\.summary)
        }
    }

    /// The definition that a VM gets from a point, by default the newest.
    func definition(of point: UUID?, for entry: ClusterMachine) async throws -> VMDefinition {
        try await entry.definition(revertedTo: PointMetadata(find(point, of: entry)).definition, in: currentState())
    }

    /// Ends any upload, and reverts the disks and the definition to a point. Call it before the log makes the replica a primary.
    /// The caller should hold the operation lock of the VM.
    ///
    /// - Parameter point: nil for the newest point. Newer points are deleted unless they are pinned.
    @discardableResult
    func promote(_ id: UUID, to point: UUID?) async throws(APIError) -> RecoveryPoint {
        try await exclusively(id, "Promoting the replica") { access in
            let (disks, target) = try await prepareForPromotion(to: point, access)
            try await disks.revert(to: target)
            access.holdUploads(for: disks.verified)
            return target.summary
        }
    }

    /// Finds a point, by default the newest, and gives the replica its definition. The caller holds the lock of `access`.
    func prepareForPromotion(to point: UUID?, _ access: isolated ReplicaAccess) async throws -> (ReplicaDisks, StoredPoint) {
        try await access.adoptIfNeeded()
        let disks = try await access.disks(enforcingQuota: false)
        let target = try await find(point, of: disks.verified)
        let change = try await ReplicaReconfiguration(disks, revertingTo: target)
        if change.isNeeded { try await change.apply() }
        return (disks, target)
    }

    /// What a failover to a point, by default the newest, does with the other points.
    func retention(of entry: ClusterMachine, at point: UUID?, commits: Bool) async throws -> PointRetention {
        guard let stored = try await journal(of: entry), let target = point ?? stored.points.last?.id else {
            throw error(.notFound, "\(entry.name) has no complete recovery point yet. See: apus replica points \(entry.name)")
        }
        let pinned = Set(stored.uncopiedPinnedPoints.map(\.id))
        var facts = PointRetention.Journal(
            newest: stored.basePoint?.id, dependentPoints: pinned.union(stored.points.filter { !$0.isPinned }.map(\.id)),
            usedBytes: stored.compactedByteCount)
        facts.uncopiedPinnedPoints = pinned
        facts.unrelatedDisks = Set((entry.machine.detached ?? []).map(\.name)).subtracting(stored.points.flatMap(\.diskByteCounts.keys))
        return PointRetention(of: entry, to: target, journal: facts, commits: commits)
    }

    /// Makes the disks of a former primary its newest point. No QEMU may write to them again. A repeated call has no effect.
    func adopt(_ id: UUID, as point: RecoveryPoint) async throws(APIError) {
        let entry = try await entry(id)
        let doing = "Creating a recovery point of \(entry.name)"
        // An upload that has already adopted the disks must not be interrupted.
        if try await translating(doing, { try await storedPoints(of: entry).last?.isCurrent(for: entry) == true }) { return }
        try await exclusively(id, doing) { try await $0.adoptIfNeeded(as: point) }
    }

    /// Provides the read-only disks of a point, by default the newest, while replication continues.
    func withPoint<Value: Sendable>(
        _ id: UUID, _ point: UUID?, _ body: @escaping @Sendable (RecoveryPoint, [String: any ImageBytes]) async throws -> Value
    ) async throws(APIError) -> Value {
        try await translating("Reading a recovery point") {
            let access = access(to: id)
            return try await access.finish(
                access.begin(for: .read) { store, _ in
                    try await store.withPoint(orNewest: point) { try await body($0.summary, $1) }
                })
        }
    }

    /// Deletes a point, and starts to free its space. The newest point of a replica is only unpinned.
    func deletePoint(_ id: UUID, _ point: UUID) async throws(APIError) {
        try await withBothLocks(id, "Deleting a recovery point") { access in
            let disks = try await access.disks(enforcingQuota: false)
            let entry = disks.verified
            guard await disks.vm.obstacle(to: .delete) == nil, entry.replication?.move == nil else {
                throw error(.busy, "\(entry.name) is being migrated. Try again after the migration.")
            }
            guard entry.uncommittedFailover?.point != point else {
                throw error(.refused, "\(entry.name) has failed over to this point. First run: apus replica commit \(entry.name)")
            }
            _ = try await find(point, of: entry)
            try await disks.withJournal { try await $0.delete(point) }
            access.maintenance = JournalMaintenance.Schedule()
            await JournalMaintenance(runtime: runtime, id: id).step(access)
        }
    }

    func access(to id: UUID) -> ReplicaAccess { replicaTable.access(to: id, runtime: runtime) }

    func entry(_ id: UUID) async throws(APIError) -> ClusterMachine {
        guard let entry = try await currentState().machine(withID: id) else { throw error(.notFound, "The replica was deleted.") }
        return entry
    }

    /// All points in the journal, including those that a guest's writes have invalidated.
    func storedPoints(of entry: ClusterMachine) async throws -> [StoredPoint] { try await journal(of: entry)?.points ?? [] }

    /// Describes the journal of a VM, if it has one. The call does not wait for an upload.
    func journal(of entry: ClusterMachine) async throws -> JournalSummary? {
        if let open = await replicaTable[entry.machine.definition.id]?.openJournal(of: entry) { return open }
        guard entry.machine.hasJournal else { return nil }
        return try await RecoveryPointStore.summary(of: storage.content(of: entry.machine.location(of: VirtualMachine.journalName)))
    }

    /// Runs `body` while no upload or reader uses the replica.
    ///
    /// - Parameter doing: Describes the operation in an error.
    func exclusively<Value: Sendable>(
        _ id: UUID, _ doing: String, _ body: @Sendable (isolated ReplicaAccess) async throws -> Value
    ) async throws(APIError) -> Value {
        try await translating(doing) { try await access(to: id).exclusively(body) }
    }

    func find(_ point: UUID?, of entry: ClusterMachine) async throws -> StoredPoint {
        if let found = try await storedPoints(of: entry).last(where: { point == nil || $0.id == point }) { return found }
        let missing = point.map { "recovery point \($0.uuidString.lowercased())" } ?? "complete recovery point yet"
        throw error(.notFound, "\(entry.name) has no \(missing). See: apus replica points \(entry.name)")
    }

    private func translating<Value>(_ doing: String, _ body: () async throws -> Value) async throws(APIError) -> Value {
        do { return try await body() } catch { throw translate(error, while: doing) }
    }
}
