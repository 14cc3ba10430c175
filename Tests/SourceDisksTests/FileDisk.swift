import DiskImages
import Foundation

/// A sparse raw file with blocks of 4 KiB.
actor FileDisk: ImageBytes {
    struct WriteError: Error {}

    nonisolated let byteCount: UInt64
    nonisolated let blockByteCount = 4_096
    private let file: FileHandle
    private var failingOffset = UInt64.max

    init(at path: String, byteCount: UInt64) throws {
        try Data().write(to: URL(filePath: path))
        let file = try FileHandle(forUpdating: URL(filePath: path))
        try file.truncate(atOffset: byteCount)
        self.file = file
        self.byteCount = byteCount
    }

    func failWrites(from offset: UInt64) { failingOffset = offset }

    func read(at offset: UInt64, count: Int) throws -> [UInt8] {
        try file.seek(toOffset: offset)
        return [UInt8](try file.read(upToCount: count) ?? Data())
    }

    func write(_ bytes: [UInt8], at offset: UInt64) throws {
        guard offset < failingOffset, offset % 4_096 == 0, bytes.count % 4_096 == 0 else { throw WriteError() }
        try file.seek(toOffset: offset)
        try file.write(contentsOf: Data(bytes))
    }

    func zero(at offset: UInt64, count: UInt64) throws { try write([UInt8](repeating: 0, count: Int(count)), at: offset) }
    func synchronize() throws { try file.synchronize() }
}
