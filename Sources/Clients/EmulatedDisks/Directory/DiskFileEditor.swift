import Foundation

/// Moves ranges between the volume file and the disk files. The caller holds the lock of the directory. All methods block.
///
/// One replacement of the map commits each change. The steps before it do not alter any range that is in use, and ``settle()`` repeats
/// the steps after it.
struct DiskFileEditor {
    /// The points between the steps of a change, at which tests simulate a crash.
    enum Step: CaseIterable { case listed, filled, committed, deallocated, allocated, truncated }

    private(set) var map: DiskFileMap
    private let directory: VolumeDirectory
    private let volume: LocalFile
    private let reached: (Step) throws -> Void

    /// - Parameter reached: Called after each step. It ends the change by throwing.
    init(_ directory: VolumeDirectory, volume: LocalFile, reached: @escaping (Step) throws -> Void = { _ in }) throws {
        (self.directory, self.volume, self.reached) = (directory, volume, reached)
        map = try directory.loadMap().map
        if hasPendingSteps { try directory.flushMap() }
    }

    private var hasPendingSteps: Bool { !map.moving.isEmpty || !map.unsettled.isEmpty || map.files.contains(where: \.ranges.isEmpty) }

    /// Gives a disk a file with exactly its ranges. Only ``DirectoryData`` may access the ranges that are still in the volume file.
    ///
    /// - Parameter copyLimit: The most data to copy from the volume file. With nil, the ranges are new, and their content is dropped.
    /// - Returns: nil if the disk has too much data outside its file, or shares a file.
    mutating func separate(_ ranges: [Range<UInt64>], copyLimit: UInt64?) throws -> UUID? {
        guard let (existing, missing) = map.completion(of: ranges) else { return nil }
        var entry = existing ?? DiskFileMap.File(id: UUID(), ranges: [])
        let length = entry.ranges.byteCount
        let opened = existing == nil ? nil : try directory.open(entry.id)
        try opened?.requireByteCount(length)
        // An interrupted change can leave more data, which QEMU would show to the guest.
        if let opened, try opened.byteCount() > length { try opened.truncate(to: length) }
        guard !missing.isEmpty else { return existing?.id }
        guard try dataRuns(in: missing, limit: copyLimit) != nil else { return nil }
        // A new entry comes before its file, so that `settle` can delete the file after a crash.
        try commit { [entry] map in
            if opened == nil { map.files.append(entry) }
            map.moving = missing
        }
        // Writes can have added data until the commit.
        guard let runs = try dataRuns(in: missing, limit: copyLimit) else { return nil }
        let file = try opened ?? directory.create(entry.id)
        try reached(.listed)
        try file.truncate(to: length + missing.byteCount)
        // All other users of the file bypass the page cache too.
        if !runs.isEmpty { try file.requireDirectIO() }
        for run in runs { try file.copy(run.source, from: volume, to: length + run.position) }
        try file.flush()
        try reached(.filled)
        entry.ranges = (entry.ranges + missing).coalesced
        try commit { [entry] map in
            map.files = map.files.map { $0.id == entry.id ? entry : $0 }
            map.moving = []
            map.unsettled += missing
        }
        try reached(.committed)
        return entry.id
    }

    /// The data that the volume file has in the ranges, and its position in their sequence. Returns nil if it exceeds the limit.
    private func dataRuns(in ranges: [Range<UInt64>], limit: UInt64?) throws -> [(source: Range<UInt64>, position: UInt64)]? {
        guard var budget = limit else { return [] }
        var runs: [(source: Range<UInt64>, position: UInt64)] = []
        var position: UInt64 = 0
        for range in ranges {
            let start = LocalDiskStore.dataOffset + range.lowerBound
            guard let data = try volume.dataRanges(in: start..<start + range.byteCount, limit: budget) else { return nil }
            runs += data.map { ($0, position + ($0.lowerBound - start)) }
            budget -= data.byteCount
            position += range.byteCount
        }
        return runs
    }

    /// Returns the free ends of the files to the volume file, and drops their content. A file that is completely free is deleted.
    ///
    /// - Parameter free: Ranges that nothing uses, and that are not adjacent to each other.
    mutating func release(_ free: [Range<UInt64>]) throws {
        var (files, released) = (map.files, [Range<UInt64>]())
        for index in files.indices {
            let kept = files[index].ranges.trimmed(by: free)
            guard kept != files[index].ranges else { continue }
            let tail = files[index].ranges.split(atByte: kept.byteCount).tail
            // On a full file system, the new map needs this space.
            try directory.openIfPresent(files[index].id)?.deallocate(at: kept.byteCount, count: tail.byteCount)
            files[index].ranges = kept
            released += tail
        }
        guard !released.isEmpty else { return }
        try reached(.filled)
        try commit { [files, released] map in
            map.files = files
            map.unsettled += released
        }
        try reached(.committed)
    }

    /// Deletes the unused files, and moves the reserved space of the changed ranges to their new files. It changes no data.
    mutating func settle() throws {
        guard hasPendingSteps else { return }
        for entry in map.files {
            let length = entry.ranges.byteCount
            // The truncation frees the space even if a process still has the file open.
            if let file = try directory.openIfPresent(entry.id), try file.byteCount() > length { try file.truncate(to: length) }
            if length == 0 { try directory.remove(entry.id) }
        }
        try reached(.truncated)
        let index = DiskFileIndex(map)
        let pieces = map.unsettled.flatMap(index.pieces)
        for piece in pieces where piece.file != nil {
            try volume.deallocate(at: LocalDiskStore.dataOffset + piece.range.lowerBound, count: piece.range.byteCount)
        }
        try reached(.deallocated)
        for piece in pieces {
            let file = try piece.file.map(directory.openIfPresent) ?? volume
            // A file that was truncated must not look complete again.
            guard let file, try file.byteCount() >= piece.offset + piece.range.byteCount else { continue }
            try file.allocate(at: piece.offset, count: piece.range.byteCount)
        }
        try reached(.allocated)
        try commit { map in
            map.files.removeAll(where: \.ranges.isEmpty)
            (map.moving, map.unsettled) = ([], [])
        }
    }

    private mutating func commit(_ change: (inout DiskFileMap) -> Void) throws {
        var changed = map
        change(&changed)
        changed.generation += 1
        try directory.store(changed)
        map = changed
    }
}
