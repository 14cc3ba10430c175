import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import Membership
import NodeContext
import NodeStorage
import RecoveryPoints
import VMRuntime

/// The disks and the journal of a replica on their volumes. Writes fail after this node has lost quorum or the ownership of the VM.
struct ReplicaDisks: SitePart {
    static let initialJournalByteCount: UInt64 = 16 << 20

    let runtime: SiteRuntime
    let vm: any SiteHandle
    /// The entry of the VM when its ownership was verified.
    let verified: ClusterMachine
    let fence: WriteFence
    /// Whether growth must respect the peer's quota and the failover reserve. Neither must prevent a failover or a failback.
    var enforcesQuota = true

    /// The current entry of the VM. Fails if its owner or role has changed.
    func entry() async throws(APIError) -> ClusterMachine {
        let (state, id) = (try await currentState(), verified.machine.definition.id)
        let named = state.machines[verified.name]
        guard let entry = named?.machine.definition.id == id ? named : state.machine(withID: id), !entry.machine.isIncomplete,
            entry.owner == verified.owner, entry.epoch == verified.epoch, entry.isStandby == verified.isStandby,
            entry.demotions == verified.demotions
        else { throw error(.refused, "The replica \(verified.name) was reassigned, promoted or deleted. See: apus replica list") }
        return entry
    }

    // MARK: The store

    /// Opens the store with the attached and detached disks. The guest owns the disks of a primary, so its store has none.
    func withStore<Value: Sendable>(_ body: @Sendable (RecoveryPointStore) async throws -> Value) async throws -> Value {
        if try await entry().uncommittedFailover != nil { return try await KeptPoints(disks: self).withStore(body) }
        let machine = try await entry().machine
        let variables = machine.firmwareVariablesByteCount.map { [VMDisk(name: VirtualMachine.firmwareVariablesName, byteCount: $0)] }
        let journal = try await journal()
        return try await open(holdsPoint() ? machine.storedDisks + (variables ?? []) : [], besides: [:]) { disks in
            try await body(store(in: journal, disks: disks))
        }
    }

    /// Opens the store without the disks.
    func withJournal<Value: Sendable>(_ body: @Sendable (RecoveryPointStore) async throws -> Value) async throws -> Value {
        try await body(store(in: journal(), disks: [:]))
    }

    /// Whether the disks belong to the journal. The guest of a superseded VM can run until a failback has pinned its disks.
    private func holdsPoint() async throws -> Bool {
        guard verified.replication?.role == .superseded else { return verified.isStandby }
        return try await replicas.storedPoints(of: entry()).last?.isCurrent(for: verified) == true
    }

    /// Makes the disks of a replica hold a point. Only pinned points remain valid when a guest then writes to them.
    func revert(to point: StoredPoint) async throws {
        try await withStore { store in
            try await preservePinnedPoints(in: store)
            try await store.revert(to: point.id)
        }
        try await shrink(to: point)
    }

    /// Gives the disks the sizes of the point that they hold. The store must be closed. It is safe to repeat.
    func shrink(to point: StoredPoint) async throws {
        let current = try await entry().machine.definition.disks
        var disks = current
        for (index, disk) in current.enumerated() {
            guard let size = point.diskByteCounts[disk.name], size <= disk.byteCount else { continue }
            disks[index].byteCount = size
            // After an interrupted enlargement, an image is larger than the definition.
            if disk.isThin == true, try await image(of: disk.name).guestByteCount() > size {
                // QEMU allocates tables for the discarded range. A full volume must not prevent the failover.
                do { try await resizeImage(of: disks[index]) } catch {
                    try Task.checkCancellation()
                    disks[index] = disk
                    let cause = translate(error, while: "Shrinking it").message
                    recordEvent(verified.name, "Disk \(disk.name) is larger than at the recovery point. \(cause)", .warning)
                }
            }
        }
        guard disks != current else { return }
        var machine = try await entry().machine
        machine.definition.disks = disks
        try await commit(machine)
        try await freeUnusedExtents()
    }

    /// Sets the size of a thin disk's image.
    func resizeImage(of disk: VMDisk) async throws {
        try await image(of: disk.name).resize(to: disk.byteCount, allowsShrinking: true) {
            try await grow(disk.name, to: $0)
        }
    }

    /// Makes the present content of the disks the newest point. It removes the points that depend on their earlier content.
    func adopt(as point: RecoveryPoint) async throws {
        if verified.uncommittedFailover != nil { try await KeptPoints(disks: self).commit() }
        let journal = try await journal()
        let entry = try await entry()
        let attached = entry.machine.replicatedDisks.map { entry.machine.storedDisk($0.key) ?? VMDisk(name: $0.key, byteCount: $0.value) }
        try await open(attached, besides: [:]) { disks in
            _ = try await store(in: journal, disks: disks).adopt(
                id: point.id, capturedAt: point.capturedAt, metadata: PointMetadata(entry).encoded, isPinned: point.isPinned, now: Date())
        }
    }

    /// Copies the pinned points into the journal, so that they remain valid when a guest writes to the disks.
    func preservePinnedPoints(in store: RecoveryPointStore) async throws(APIError) {
        do { try await store.preservePinnedPoints() } catch {
            let cause = translate(error, while: "Copying the pinned recovery points of \(verified.name)")
            throw self.error(
                cause.code, "\(cause)\nTo continue without a pinned point, delete it. See: apus replica points \(verified.name)")
        }
    }

    private func store(in journal: any ImageBytes, disks: [String: any ImageBytes]) async throws -> RecoveryPointStore {
        try await RecoveryPointStore(journal: journal, disks: disks) { try await grow(VirtualMachine.journalName, to: $0, preferred: $1) }
    }

    /// New extents can contain the journal of a deleted VM, so they count only after they were formatted.
    private func journal() async throws -> any ImageBytes {
        if try await entry().machine.hasJournal == true { return try await bytes(of: VirtualMachine.journalName) }
        let journal = try await create(VirtualMachine.journalName, byteCount: Self.initialJournalByteCount)
        try await RecoveryPointStore.format(journal)
        var machine = try await entry().machine
        machine.hasJournal = true
        try await commit(machine)
        return journal
    }

    /// Opens disks as the guest sees them. It is recursive, because a thin disk is open only inside a closure.
    func open<Value: Sendable>(
        _ disks: [VMDisk], besides opened: [String: any ImageBytes], _ body: @Sendable ([String: any ImageBytes]) async throws -> Value
    ) async throws -> Value {
        guard let disk = disks.first else { return try await body(opened) }
        let growImage: ThinImage.Grow = { minimum in
            try await grow(disk.name, to: minimum, preferred: minimum + ThinRoom.next(after: minimum, for: disk.byteCount))
        }
        let stored = try await storage.open(disk, of: entry().machine, through: guarded)
        let hasSnapshots = try await stored.thinImage?.hasSnapshots()
        // Replication leaves space for the snapshot of a failover, so that a full volume cannot prevent it.
        let spare = enforcesQuota ? PointRetention.snapshotBytes(of: disk) : 0
        return try await stored.withWritableBytes(grow: growImage, spareBytes: spare) { bytes in
            var all = opened
            if let hasSnapshots {
                all[disk.name] = ThinReplicaDisk(base: bytes, hasSnapshots: hasSnapshots)
            } else {
                all[disk.name] = bytes
            }
            return try await open(Array(disks.dropFirst()), besides: all, body)
        }
    }

    // MARK: Extents

    func bytes(of disk: String) async throws -> any ImageBytes {
        try await storage.content(of: entry().machine.location(of: disk), through: guarded)
    }

    func image(of disk: String) async throws -> ThinImage { try await storage.openImage(of: disk, in: entry().machine, through: guarded) }

    func guarded(_ bytes: StoredBytes) -> any ImageBytes {
        GuardedBytes(base: bytes) { write in
            try Task.checkCancellation()
            _ = try await entry()
            try await fence.write(under: verified.epoch, write)
        }
    }

    /// Allocates a disk or the journal that has no data yet, and writes its LUKS header if the VM is encrypted. It is safe to repeat.
    func create(_ disk: String, byteCount: UInt64) async throws -> any ImageBytes {
        _ = try await grow(disk, to: byteCount)
        try await storage.format(entry().machine.location(of: disk), through: guarded)
        return try await bytes(of: disk)
    }

    /// Enlarges the extents of a disk or of the journal to a total size, and returns all of them.
    func grow(_ disk: String, to minimum: UInt64, preferred: UInt64 = 0) async throws -> any ImageBytes {
        try await replicaTable.allocations.run { () async throws in
            let entry = try await entry()
            let allocated = entry.machine.room(of: disk)
            guard allocated < minimum else { return }
            let needed = ReplicaAdmission.wholeMebibytes(minimum - allocated)
            var size = ReplicaAdmission.wholeMebibytes(max(minimum, preferred) - allocated)
            if enforcesQuota, let site = entry.replication?.site {
                size = try ReplicaAdmission.allowance(minimum: needed, preferred: size, for: site, in: await currentState())
            }
            if size > needed {
                do { return try await change(.extend(machine: entry.name, disks: [disk: size], reserve: .never)) } catch let failure
                    as APIError where failure.code == .failed
                {
                    // The volume may have space for the data, but not for the preferred size.
                }
            }
            try await change(.extend(machine: entry.name, disks: [disk: needed], reserve: enforcesQuota ? .ifDepleted : .always))
        }
        return try await bytes(of: disk)
    }

    /// Frees the extents that the definition does not need.
    func freeUnusedExtents() async throws {
        let entry = try await entry()
        if entry.withoutLooseRoom != entry.machine { try await change(.tidy(machine: entry.name)) }
    }

    /// Writes the VM to the cluster configuration, in one transaction with `checks`.
    func commit(_ machine: VirtualMachine, checks: [ClusterCommand] = []) async throws {
        try await toItsEnd { () async throws in
            try await registry.settle([.changeMachine(machine: machine)] + checks, if: [], requestedBy: nil) {
                $0.machines[machine.name]?.machine == machine
            }
            try await vm.refreshStored()
        }
    }

    /// Changes the allocation, and waits until this node's copy of the configuration shows the result.
    private func change(_ request: RoomOrder) async throws {
        try await toItsEnd { () async throws in
            let changed = try await allocator.change(request).machine
            guard try await registry.wait(within: .seconds(10), until: { try await entry().machine == changed }) else {
                throw error(.timeout, "Timed out allocating space for \(verified.name). Try again.")
            }
            try await vm.refreshStored()
        }
    }
}
