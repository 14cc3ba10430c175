import DataPath
import DiskImages
import SharedDisks

/// What a machine has on a volume, by its bytes: for what is written to it before a machine has it, and for what is copied.
package struct StoredBytes: ImageBytes {
    let disk: SharedDisk
    let export: DataPathExport

    package var byteCount: UInt64 { export.byteCount }
    package var blockByteCount: Int { disk.blockByteCount }

    package func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        var bytes: [UInt8] = []
        for place in export.places(at: offset, count: count) { bytes += try await disk.read(byteOffset: place.offset, count: place.count) }
        return bytes
    }
    package func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        var written = 0
        for place in export.places(at: offset, count: bytes.count) {
            let part = place.count == bytes.count ? bytes : Array(bytes[written..<written + place.count])
            try await disk.write(byteOffset: place.offset, bytes: part, durable: false)
            written += place.count
        }
    }
    package func zero(at offset: UInt64, count: UInt64) async throws { try await zero(at: offset, count: count) { _ in } }
    /// - Parameter progress: Bytes that are done.
    package func zero(at offset: UInt64, count: UInt64, progress: @escaping @Sendable (UInt64) -> Void) async throws {
        var done: UInt64 = 0
        for place in export.places(at: offset, count: Int(count)) {
            let before = done
            try await disk.zero(byteOffset: place.offset, count: UInt64(place.count)) { progress(before + $0) }
            done += UInt64(place.count)
        }
    }
    package func synchronize() async throws { try await disk.synchronize() }
}
