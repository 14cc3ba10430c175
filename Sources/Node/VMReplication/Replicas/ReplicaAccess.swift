import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext
import NodeStorage
import RecoveryPoints
import VMRuntime

/// Coordinates the users of one replica on this node. One upload and any number of readers share an open store. An exclusive
/// operation cancels them and closes the store first. Code that also needs the VM's operation lock takes that lock first.
actor ReplicaAccess: SitePart {
    enum Purpose { case upload, read }

    private struct User {
        let purpose: Purpose
        let cancelAndWait: @Sendable () async -> Void
    }

    private struct Session {
        let store: RecoveryPointStore
        let disks: ReplicaDisks
        /// Whether the connection to the SAN that the disks use has ended.
        let isDisconnected: @Sendable () -> Bool
        /// Flushes and closes the disks.
        let close: @Sendable () async throws -> Void

        /// An upload over a dead link keeps the store open until it times out. Another node may have owned the replica meanwhile.
        func isValid(for entry: ClusterMachine) -> Bool {
            let opened = disks.verified
            return entry.epoch == opened.epoch && entry.replication?.role == opened.replication?.role && entry.demotions == opened.demotions
                && !isDisconnected()
        }
    }

    nonisolated let runtime: SiteRuntime
    nonisolated let fence = WriteFence()
    var maintenance = JournalMaintenance.Schedule()
    private let id: UUID
    private var isLocked = false { didSet { if !isLocked { unlocks.signal() } } }
    private let unlocks = Broadcast()
    private var users: [UUID: User] = [:]
    private var session: Session?
    private var closing: Task<Void, Never>?
    /// Keeps uploads away between a promotion and the log entry that makes the VM a primary.
    private var hold: (demotions: UInt64?, until: ContinuousClock.Instant)?

    init(_ id: UUID, runtime: SiteRuntime) { (self.id, self.runtime) = (id, runtime) }

    /// The journal of the open store; nil if it is closed or outdated.
    func openJournal(of entry: ClusterMachine) -> JournalSummary? { session?.isValid(for: entry) == true ? session?.store.summary : nil }

    /// Whether an exclusive operation would neither wait nor interrupt anything.
    var isIdle: Bool { !isLocked && users.isEmpty }

    /// An upload or a read that ``begin(for:preparing:body:)`` has started.
    struct Use<Value: Sendable> {
        fileprivate let key: UUID
        fileprivate let task: Task<Value, any Error>
    }

    /// Starts `body` with the shared store. A new upload replaces the previous one, whose connection may be dead.
    /// The caller must pass the result to ``finish(_:)``.
    func begin<Value: Sendable>(
        for purpose: Purpose, preparing prepare: @Sendable (isolated ReplicaAccess) async throws -> Void = { _ in },
        body: @escaping @Sendable (RecoveryPointStore, ReplicaDisks) async throws -> Value
    ) async throws -> Use<Value> {
        let key = UUID()
        return try await locked {
            if purpose == .upload {
                try await requireNoHold()
                await cancelUsers { $0 == .upload }
            }
            if let session, try await !session.isValid(for: replicas.entry(id)) { await cancelUsers { _ in true } }
            let isReplica = try await replicas.entry(id).replication?.role == .replica
            if isReplica || purpose == .upload { try await adoptIfNeeded() }
            try await prepare(self)
            let open = try await openSession()
            let task = Task { try await body(open.store, open.disks) }
            users[key] = User(purpose: purpose) {
                task.cancel()
                _ = await task.result
            }
            return Use(key: key, task: task)
        }
    }

    /// Waits for the result, and closes the store after its last user.
    func finish<Value>(_ use: Use<Value>) async throws -> Value {
        let (key, task) = (use.key, use.task)
        let result = await withTaskCancellationHandler {
            await task.result
        } onCancel: {
            task.cancel()
        }
        users[key] = nil
        await closeIfUnused()
        if case .failure = result, task.isCancelled, !Task.isCancelled {
            throw error(.busy, "Another operation on the replica interrupted the transfer. Try again in a moment.")
        }
        return try result.get()
    }

    /// Runs `body` while nothing else uses the replica.
    func exclusively<Value: Sendable>(_ body: @Sendable (isolated ReplicaAccess) async throws -> Value) async throws -> Value {
        try await suspend()
        defer { unlock() }
        return try await body(self)
    }

    /// Like ``exclusively(_:)``, but does nothing unless the replica is idle.
    func ifIdle(_ body: @Sendable (isolated ReplicaAccess) async throws -> Void) async throws { if isIdle { try await exclusively(body) } }

    /// Ends all uploads and reads, and admits no others until ``unlock()``.
    func suspend() async throws {
        try await lock()
        await cancelUsers { _ in true }
    }

    func unlock() { isLocked = false }

    // MARK: For the holder of the lock

    /// Verifies in the log and on the volume that this node owns the VM.
    func disks(enforcingQuota: Bool = true) async throws -> ReplicaDisks {
        try await storage.waitForWriteAccess(to: Set(replicas.entry(id).machine.extents.values.map(\.disk)))
        let reassigned = error(.busy, "The replica is being assigned to another node. Try again in a moment.")
        // The controller of a reassigned VM appears within a second.
        let disks = try await poll(within: .seconds(5), every: .milliseconds(50)) { () -> ReplicaDisks? in
            let entry = try await replicas.entry(id)
            guard entry.owner == registry.nodeID else { throw reassigned }
            guard let vm = tools.handle(of: entry.name), await vm.stored.machine.definition.id == id else { return nil }
            guard try await vm.ownedRecord(isStuck: false).epoch == entry.epoch else { return nil }
            fence.admit(entry.epoch)
            return ReplicaDisks(runtime: runtime, vm: vm, verified: entry, fence: fence, enforcesQuota: enforcingQuota)
        }
        guard let disks else { throw reassigned }
        return disks
    }

    /// Makes the disks of a former primary its newest point, unless that was done before.
    ///
    /// - Parameter point: nil completes an adoption that was interrupted after a planned move.
    func adoptIfNeeded(as point: RecoveryPoint? = nil) async throws {
        let entry = try await replicas.entry(id)
        guard point == nil ? entry.replication?.role == .replica : entry.isStandby else {
            throw error(.refused, "\(entry.name) is not a replica. See: apus replica list")
        }
        guard entry.demotions != nil, try await replicas.storedPoints(of: entry).last?.isCurrent(for: entry) != true else { return }
        await cancelUsers { _ in true }
        let released = RecoveryPoint(id: entry.replication?.handover?.point ?? UUID(), capturedAt: Date(), receivedAt: Date())
        try await disks(enforcingQuota: false).adopt(as: point ?? released)
    }

    /// Fails if a recovery point is being read. Otherwise, the store is closed on return.
    func requireNoReaders() async throws(APIError) {
        guard users.isEmpty else { throw error(.busy, "A test failover is copying the replica. Replication continues after the copy.") }
        await closeIfUnused()
    }

    /// Rejects uploads for longer than a log entry can be pending.
    func holdUploads(for entry: ClusterMachine) { hold = (entry.demotions, .now + .seconds(90)) }

    func requireNoHold() async throws(APIError) {
        guard let hold, ContinuousClock.now < hold.until, try await replicas.entry(id).demotions == hold.demotions else { return }
        throw error(.busy, "A failover of the replica is in progress. See: apus replica list")
    }

    // MARK: The lock and the session

    private func locked<Value>(_ body: nonisolated(nonsending) () async throws -> Value) async throws -> Value {
        try await lock()
        defer { unlock() }
        return try await body()
    }

    private func lock() async throws {
        let isAcquired = await unlocks.wait(within: .seconds(30)) {
            defer { isLocked = true }
            return !isLocked
        }
        guard !isAcquired else { return }
        try Task.checkCancellation()
        throw error(.busy, "The disks of the replica are being moved, resized or reverted. Try again later.")
    }

    private func cancelUsers(where isAffected: (Purpose) -> Bool) async {
        for (key, user) in users where isAffected(user.purpose) {
            await user.cancelAndWait()
            users[key] = nil
        }
        await closeIfUnused()
    }

    private func openSession() async throws -> Session {
        if let session { return session }
        await closing?.value
        let disks = try await disks()
        var sessions: [any ServingSession] = []
        for volume in try await replicas.entry(id).machine.disks {
            if let link = try await storage.servedLink(of: volume) { sessions.append(link.session) }
        }
        let (stores, opened) = AsyncStream.makeStream(of: RecoveryPointStore.self)
        let (lifetime, end) = AsyncStream.makeStream(of: Void.self)
        let task = Task {
            defer { opened.finish() }
            try await disks.withStore { store in
                opened.yield(store)
                for await _ in lifetime {}
            }
        }
        let close = { @Sendable in
            end.finish()
            try await task.value
        }
        for await store in stores {
            let new = Session(
                store: store, disks: disks, isDisconnected: { [sessions] in sessions.contains { $0.loss != nil } }, close: close)
            session = new
            return new
        }
        try await close()
        throw CancellationError()
    }

    private func closeIfUnused() async {
        if users.isEmpty, let unused = session {
            session = nil
            closing = Task {
                // Each commit has flushed the disks, so a failure here loses no point.
                do { try await unused.close() } catch {
                    logger.info("failed to close a replica", metadata: ["vm": "\(unused.disks.verified.name)", "reason": "\(error)"])
                }
            }
        }
        await closing?.value
    }
}
