import Foundation
import Synchronization

/// Presents the files of a volume directory as one disk. It follows the changes that another process makes to the map. All methods block.
///
/// Offsets include the label, as in a ``LocalFile``.
final class DirectoryData: LocalData {
    /// A disk file, with counters that show whether it needs a flush.
    private final class OpenFile: Sendable {
        let file: LocalFile
        /// It starts above ``flushedCount``, because a previous process may have left writes in the cache of the device.
        let changeCount = Atomic(1)
        let flushedCount = Atomic(0)
        init(_ file: LocalFile) { self.file = file }
    }

    private struct Layout {
        var source: LocalFile
        var index: DiskFileIndex
        var moving: [Range<UInt64>]
        /// A file that cannot be opened fails only the requests for its own disk.
        var files: [UUID: Result<OpenFile, EmulatedDiskError>]
        /// The ranges of those files. Each request for them tries to open the files again.
        var damaged: [Range<UInt64>]
    }

    private let directory: VolumeDirectory
    private let volume: LocalFile
    private let usesDirectIO: Bool
    private let layout = Mutex<Layout?>(nil)

    init(_ directory: VolumeDirectory, volume: LocalFile, usesDirectIO: Bool) throws(EmulatedDiskError) {
        (self.directory, self.volume, self.usesDirectIO) = (directory, volume, usesDirectIO)
        _ = try currentLayout()
    }

    func close() {
        layout.withLock { $0 = nil }
        volume.close()
    }

    func read(at offset: UInt64, into memory: UnsafeMutableRawBufferPointer) throws(EmulatedDiskError) {
        try access(at: offset, count: UInt64(memory.count), isChange: false) { file, position, part throws(EmulatedDiskError) in
            try file.read(at: position, into: UnsafeMutableRawBufferPointer(rebasing: memory[part]))
        }
    }

    func write(at offset: UInt64, from memory: UnsafeRawBufferPointer, isDurable: Bool) throws(EmulatedDiskError) {
        try access(at: offset, count: UInt64(memory.count), isChange: true) { file, position, part throws(EmulatedDiskError) in
            try file.write(at: position, from: UnsafeRawBufferPointer(rebasing: memory[part]), isDurable: isDurable)
        }
    }

    func zero(at offset: UInt64, count: UInt64, writesThrough: Bool) throws(EmulatedDiskError) {
        try access(at: offset, count: count, isChange: true) { file, position, part throws(EmulatedDiskError) in
            try file.zero(at: position, count: UInt64(part.count), writesThrough: writesThrough)
        }
    }

    func flush() throws(EmulatedDiskError) {
        for case .success(let open) in try currentLayout().files.values {
            let count = open.changeCount.load(ordering: .acquiring)
            guard count > open.flushedCount.load(ordering: .acquiring) else { continue }
            try open.file.flush()
            open.flushedCount.max(count, ordering: .releasing)
        }
        try volume.flush()
    }

    /// Performs a request so that no move of its range can lose it.
    ///
    /// - Parameter body: Receives a file, the position in it, and the part of the request. It can be called again for the same part.
    private func access(
        at offset: UInt64, count: UInt64, isChange: Bool, _ body: (LocalFile, UInt64, Range<Int>) throws(EmulatedDiskError) -> Void
    ) throws(EmulatedDiskError) {
        let range = offset - LocalDiskStore.dataOffset..<offset - LocalDiskStore.dataOffset + count
        while true {
            let layout = try currentLayout(for: range)
            if layout.moving.contains(where: range.overlaps) {
                // The lock is free when the move has ended, or its process has.
                let lock = try directory.lock()
                defer { directory.unlock(lock) }
                return try forEachPiece(of: range, in: currentLayout(), isChange: isChange, body)
            }
            try forEachPiece(of: range, in: layout, isChange: isChange, body)
            // A move begins with a new map, so it has not read the range yet.
            if directory.isCurrent(layout.source) { return }
        }
    }

    private func forEachPiece(
        of range: Range<UInt64>, in layout: Layout, isChange: Bool,
        _ body: (LocalFile, UInt64, Range<Int>) throws(EmulatedDiskError) -> Void
    ) throws(EmulatedDiskError) {
        let start = range.lowerBound
        for piece in layout.index.pieces(of: range) {
            let open = try piece.file.flatMap { layout.files[$0] }?.get()
            defer { if isChange { open?.changeCount.add(1, ordering: .releasing) } }
            try body(open?.file ?? volume, piece.offset, Int(piece.range.lowerBound - start)..<Int(piece.range.upperBound - start))
        }
    }

    private func currentLayout(for range: Range<UInt64> = 0..<0) throws(EmulatedDiskError) -> Layout {
        try layout.withLock { layout throws(EmulatedDiskError) in
            if let old = layout, old.damaged.contains(where: range.overlaps) { layout = try load(reusing: old.files) }
            while true {
                if let layout, directory.isCurrent(layout.source) { return layout }
                layout = try load(reusing: layout?.files ?? [:])
            }
        }
    }

    private func load(reusing opened: [UUID: Result<OpenFile, EmulatedDiskError>]) throws(EmulatedDiskError) -> Layout {
        let (map, source) = try directory.loadMap()
        // A write must not reach a location that a power failure could remove from the map.
        try directory.flushMap()
        var files: [UUID: Result<OpenFile, EmulatedDiskError>] = [:]
        var damaged: [Range<UInt64>] = []
        for entry in map.files where !entry.ranges.isEmpty {
            if case .success(let file) = opened[entry.id] {
                files[entry.id] = .success(file)
            } else {
                files[entry.id] = Result { () throws(EmulatedDiskError) in try open(entry) }
                if case .failure = files[entry.id] { damaged += entry.ranges }
            }
        }
        return Layout(source: source, index: DiskFileIndex(map), moving: map.moving, files: files, damaged: damaged)
    }

    private func open(_ entry: DiskFileMap.File) throws(EmulatedDiskError) -> OpenFile {
        let file = try directory.open(entry.id)
        try file.requireByteCount(entry.ranges.byteCount)
        if usesDirectIO { try file.requireDirectIO() }
        return OpenFile(file)
    }
}
