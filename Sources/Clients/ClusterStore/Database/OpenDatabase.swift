import ClusterModel
import Foundation
import GRDB

/// The database while it is open, with its lock, its mark and the position that its next change starts from. Every call blocks.
struct OpenDatabase {
    /// After so much the log begins anew, in place: some two hundred changes for the two syncs that it takes.
    private static let checkpointByteCount = 2 << 20
    /// More than the log reaches until then: a change of 1 KiB takes 12 KB there.
    private static let logByteCount = 4 << 20

    private let files: StoreFiles
    private let lock: StoreLock
    private let mark: SyncMark
    let queue: DatabaseQueue
    private(set) var position: StoredPosition
    private var loggedByteCount = 0

    init(_ files: StoreFiles, cluster: UUID, node: NodeID) throws(StoreError) {
        self.files = files
        try files.makeFolder()
        lock = try StoreLock(files)
        let hasTraces = try files.hasTraces()
        let isThere = try files.hasDatabase()
        if isThere {
            try files.restrictMode()
        } else {
            // What a crash left while a damaged database was put aside: a log without its database.
            _ = try files.putAside()
            try files.makeDatabaseFile()
        }
        mark = try SyncMark(files)
        let marked = try mark.read().flatMap { $0.cluster == cluster && $0.node == node ? $0.changes : nil } ?? 0
        // Beyond the mark of a database that is gone, so that the old mark says nothing against the new one.
        let first = StoredPosition(cluster: cluster, node: node, memory: hasTraces ? .lost : .fresh, changes: marked &+ 1)
        do {
            queue = try DatabaseQueue(path: files.database, configuration: Schema.configuration())
            position = try Self.verified(queue, files, first: first, wasWritten: isThere && marked > 0)
            guard position.changes >= marked else {
                throw Damage("change \(marked) was synced, but the last stored change is \(position.changes)")
            }
        } catch { throw Self.translated(error, files, isOpening: true) }
        try files.fillLog(upTo: Self.logByteCount)
        try mark.write(SyncMark.Content(cluster: cluster, node: node, changes: position.changes))
    }

    /// Looks at everything before it changes anything.
    ///
    /// - Parameter wasWritten: The mark says that something had been synced to the file that is there.
    private static func verified(
        _ queue: DatabaseQueue, _ files: StoreFiles, first: StoredPosition, wasWritten: Bool
    ) throws -> StoredPosition {
        try queue.writeWithoutTransaction { database in
            switch try Schema.ownership(of: database, path: files.database) {
            case .ours:
                // A sync may have failed in the process before this one. From here on nobody else writes to it.
                try files.renewLog()
                try checkStructure(of: database)
            // Until the first checkpoint all there is lies in the log. SQLite takes one that is damaged for empty, and the database with it.
            case .blank: if wasWritten { throw Damage("the database is empty, although changes were synced") }
            }
            guard try String.fetchOne(database, sql: "PRAGMA journal_mode = WAL") == "wal" else {
                throw StoreError.inputOutput(path: files.database, reason: "SQLite cannot use a write-ahead log in this directory")
            }
            try database.execute(sql: "PRAGMA synchronous = FULL")
        }
        try Schema.migrator(first: first).migrate(queue)
        let position = try queue.read { try StoredPosition.read(from: $0) }
        guard position.cluster == first.cluster, position.node == first.node else {
            throw StoreError.otherOwner(path: files.database, cluster: position.cluster, node: position.node)
        }
        _ = try image(in: queue)
        return position
    }

    var isCheckpointDue: Bool { loggedByteCount >= Self.checkpointByteCount }

    func image() throws(StoreError) -> ReplicaImage {
        do { return try Self.image(in: queue) } catch { throw Self.translated(error, files, isOpening: true) }
    }

    private static func image(in queue: DatabaseQueue) throws -> ReplicaImage {
        try queue.read { database in
            let position = try StoredPosition.read(from: database)
            let snapshot = try StoredSnapshot.read(from: database)
            guard snapshot.index == position.snapshotIndex else {
                throw Damage("the snapshot is at \(snapshot.index), not at \(position.snapshotIndex)")
            }
            let image = ReplicaImage(
                position: position.replica, committed: position.committed, snapshot: snapshot.state, snapshotIndex: snapshot.index,
                snapshotChain: snapshot.chain, snapshotVotes: snapshot.votes, entries: try StoredLog.entries(in: database))
            if let inconsistency = image.inconsistency { throw Damage(inconsistency) }
            return image
        }
    }

    /// Changes nothing of this value when it throws.
    mutating func make(_ changes: [DurableChange]) throws(StoreError) {
        var next = position
        next.changes += 1
        do {
            next = try queue.writeWithoutTransaction { [next] in try Self.transact(changes, from: next, in: $0) }
        } catch { throw Self.translated(error, files, isOpening: false) }
        position = next
        loggedByteCount += changes.reduce(8_192) { $0 + $1.byteCount }
        do throws(StoreError) {
            try mark.write(SyncMark.Content(cluster: position.cluster, node: position.node, changes: position.changes))
        } catch {
            // The changes are durable all the same. An older mark tells less, as after a power cut, and the next change writes a new one.
        }
    }

    /// After a write or a sync that failed: what of it the disk has is not known, and Linux does not write it again by itself.
    ///
    /// SQLite still stands behind the last change that was answered, and puts the next one there. Before it does, all of its log is written
    /// once more, and everything is verified.
    func recover() throws(StoreError) {
        try files.renewLog()
        do {
            guard try queue.read({ try StoredPosition.read(from: $0) }) == position else {
                throw Damage("the database changed during a failed write")
            }
            _ = try Self.image(in: queue)
        } catch { throw Self.translated(error, files, isOpening: false) }
    }

    private static func transact(_ changes: [DurableChange], from position: StoredPosition, in database: Database) throws -> StoredPosition
    {
        var writer = ChangeWriter(database: database, position: position)
        // As GRDB's `inTransaction`, which has SQLite parse both orders anew each time: a tenth of what a small change takes.
        try database.cachedStatement(sql: "BEGIN IMMEDIATE TRANSACTION").execute()
        do {
            for change in changes { try writer.make(change) }
            try writer.position.write(to: database)
            try database.cachedStatement(sql: "COMMIT TRANSACTION").execute()
        } catch {
            // Some errors end the transaction by themselves (sqlite.org/lang_transaction.html, section 3).
            if database.isInsideTransaction { try database.rollback() }
            throw error
        }
        return writer.position
    }

    mutating func checkpoint() throws(StoreError) {
        do { _ = try queue.writeWithoutTransaction { try $0.checkpoint(.passive) } } catch {
            let translated = Self.translated(error, files, isOpening: false)
            // Nothing is lost when the database cannot grow: the log keeps it, and the next change that finds no room says so.
            guard case .full = translated else { throw translated }
        }
        loggedByteCount = 0
    }

    func close() throws(StoreError) {
        try mark.sync()
        do { try queue.close() } catch { throw Self.translated(error, files, isOpening: false) }
    }

    private static func translated(_ error: any Error, _ files: StoreFiles, isOpening: Bool) -> StoreError {
        let path = files.database
        switch error {
        case let error as StoreError: return error
        case let damage as Damage: return .damaged(path: path, reason: damage.reason)
        case let error as DatabaseError:
            let reason = "SQLite error \(error.extendedResultCode.rawValue), \(error.message ?? "no message")"
            switch error.resultCode {
            case .SQLITE_FULL: return .full(path: path, freeBytes: files.freeBytes)
            case .SQLITE_BUSY, .SQLITE_LOCKED: return .inUse(path: path)
            case .SQLITE_CORRUPT, .SQLITE_NOTADB: return .damaged(path: path, reason: reason)
            // What the disk or the memory refuses says nothing about the content.
            case .SQLITE_IOERR, .SQLITE_NOMEM, .SQLITE_CANTOPEN, .SQLITE_PERM, .SQLITE_READONLY, .SQLITE_INTERRUPT:
                return .inputOutput(path: path, reason: reason)
            // A table or column that is not there, a value of the wrong type: while reading, only damage makes them.
            default: return isOpening ? .damaged(path: path, reason: reason) : .inputOutput(path: path, reason: reason)
            }
        default:
            let reason = "\(error)"
            return isOpening ? .damaged(path: path, reason: reason) : .inputOutput(path: path, reason: reason)
        }
    }
}

/// - Throws: ``Damage`` with the first thing that SQLite finds wrong with pages, rows and types (sqlite.org/pragma.html#pragma_quick_check).
private func checkStructure(of database: Database) throws {
    let lines = try String.fetchAll(database, sql: "PRAGMA quick_check(1)")
    guard lines == ["ok"] else { throw Damage(lines.first ?? "the SQLite integrity check returned no result") }
}

extension DurableChange {
    /// About what it adds to the log.
    fileprivate var byteCount: Int {
        switch self {
        case .promise, .commit: 0
        case .append(let entries): entries.reduce(0) { $0 + $1.payload.count + 128 }
        case .adopt(let image), .replace(let image): image.entries.reduce(image.snapshot.count) { $0 + $1.payload.count + 128 }
        case .snapshot(let state, _): state.count
        }
    }
}
