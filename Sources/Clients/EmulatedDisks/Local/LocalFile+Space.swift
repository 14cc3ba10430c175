import CLocalDisk
import DurableFiles
import Foundation

/// The operations on regular files that a volume directory needs.
extension LocalFile {
    func requireDirectIO() throws(EmulatedDiskError) {
        guard clocal_set_direct(descriptor, true) == 0 else { throw EmulatedDiskError(cannot: "use direct I/O on \(path)") }
    }

    func requireByteCount(_ minimum: UInt64) throws(EmulatedDiskError) {
        guard try byteCount() >= minimum else { throw EmulatedDiskError("\(path) was truncated. Restore its VM from a backup.") }
    }

    /// Sets the size durably. New space is not allocated.
    func truncate(to size: UInt64) throws(EmulatedDiskError) {
        guard ftruncate(descriptor, off_t(size)) == 0, fsync(descriptor) == 0 else { throw EmulatedDiskError(cannot: "resize \(path)") }
    }

    /// Reserves the space of a range where the file system supports that. The content stays the same.
    func allocate(at offset: UInt64, count: UInt64) throws(EmulatedDiskError) {
        // A failed allocation would fill the file system.
        if let space = try? FileSystemSpace(descriptor: descriptor), space.freeBytes < count {
            throw EmulatedDiskError(cannot: "allocate space for \(path)", code: ENOSPC)
        }
        guard clocal_allocate(descriptor, offset, count) == 0 || errno == EOPNOTSUPP, fsync(descriptor) == 0 else {
            throw EmulatedDiskError(cannot: "allocate space for \(path)")
        }
    }

    /// Frees the space of a range. A journaling file system can reuse it only after the sync.
    func deallocate(at offset: UInt64, count: UInt64) throws(EmulatedDiskError) {
        guard clocal_deallocate(descriptor, offset, count) == 0, fsync(descriptor) == 0 else {
            throw EmulatedDiskError(cannot: "free space in \(path)")
        }
    }

    /// Returns the parts of a range that can contain data, rounded to 4 KiB; nil if they exceed `limit` bytes.
    func dataRanges(in range: Range<UInt64>, limit: UInt64) throws(EmulatedDiskError) -> [Range<UInt64>]? {
        let mask = UInt64(AlignedBuffer.alignment - 1)
        var (found, position, total): ([Range<UInt64>], UInt64, UInt64) = ([], range.lowerBound, 0)
        while position < range.upperBound {
            let data = clocal_seek(descriptor, position, true)
            if data < 0 ? errno == ENXIO : data >= range.upperBound { break }
            let hole = data < 0 ? data : clocal_seek(descriptor, UInt64(data), false)
            guard hole >= 0 else { throw EmulatedDiskError(cannot: "find the data in \(path)") }
            let start = UInt64(data) & ~mask
            position = min((max(UInt64(hole), start + 1) + mask) & ~mask, range.upperBound)
            found.append(start..<position)
            total += position - start
            guard total <= limit else { return nil }
        }
        return found
    }

    func copy(_ range: Range<UInt64>, from source: LocalFile, to destination: UInt64) throws(EmulatedDiskError) {
        let buffer = AlignedBuffer(zeros: Int(min(range.byteCount, 1 << 20)))
        defer { withExtendedLifetime(buffer) {} }
        for start in stride(from: range.lowerBound, to: range.upperBound, by: buffer.bytes.count) {
            let memory = UnsafeMutableRawBufferPointer(rebasing: buffer.bytes.prefix(Int(min(range.upperBound - start, 1 << 20))))
            try source.read(at: start, into: memory)
            try write(at: destination + (start - range.lowerBound), from: UnsafeRawBufferPointer(memory), isDurable: false)
        }
    }
}
