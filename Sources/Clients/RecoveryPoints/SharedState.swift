import DiskImages
import Foundation
import Synchronization

/// The state that the writer shares with the readers of recovery points.
final class SharedState: Sendable {
    struct Snapshot {
        var journal: JournalReader
        var disks: [String: any ImageBytes]
        var checkpoint = Checkpoint()
    }

    private struct State {
        var snapshot: Snapshot
        /// One element for each reader.
        var inUse: [UUID] = []
        /// The points that the next checkpoint removes. They accept no new readers.
        var removing: Set<UUID> = []
    }

    let blockSize: Int
    private let state: Mutex<State>

    init(journal: JournalReader, disks: [String: any ImageBytes]) {
        blockSize = journal.blockSize
        state = Mutex(State(snapshot: Snapshot(journal: journal, disks: disks)))
    }

    var snapshot: Snapshot { state.withLock { $0.snapshot } }

    func publish(_ checkpoint: Checkpoint, in journal: JournalReader) {
        state.withLock {
            $0.snapshot.checkpoint = checkpoint
            $0.snapshot.journal = journal
            $0.removing = []
        }
    }

    func setDisks(_ disks: [String: any ImageBytes]) { state.withLock { $0.snapshot.disks = disks } }

    /// Describes the content that a chain of maps and its disk provide.
    func allocation(of name: String, byteCount: UInt64, through chain: [BlockMap], in journal: JournalReader) throws -> BlockAllocation {
        BlockAllocation(journal: journal, chain: chain, disk: chain.last?.isComplete == true ? nil : try disk(name, atLeast: byteCount))
    }

    func disk(_ name: String, atLeast byteCount: UInt64) throws -> BlockDevice {
        guard let disk = snapshot.disks[name], disk.byteCount >= byteCount else {
            throw RecoveryPointError.missingDisk(name, byteCount: byteCount)
        }
        return BlockDevice(bytes: disk, blockSize: blockSize)
    }

    /// Registers a reader of a point, or of the base point. Returns nil if the point does not exist or is being removed.
    func retain(_ id: UUID?) -> StoredPoint? {
        state.withLock { state in
            let catalog = state.snapshot.checkpoint.catalog
            guard let point = catalog.points.first(where: { $0.id == id ?? catalog.base }), !state.removing.contains(point.id) else {
                return nil
            }
            state.inUse.append(point.id)
            return point
        }
    }

    func release(_ id: UUID) { state.withLock { if let index = $0.inUse.firstIndex(of: id) { $0.inUse.remove(at: index) } } }

    /// Closes a point to new readers. Returns false if it has a reader.
    func beginRemoval(_ id: UUID) -> Bool {
        state.withLock { state in
            guard !state.inUse.contains(id) else { return false }
            state.removing.insert(id)
            return true
        }
    }

    func requireUnused(_ id: UUID) throws { if !beginRemoval(id) { throw RecoveryPointError.pointInUse(id) } }
}
