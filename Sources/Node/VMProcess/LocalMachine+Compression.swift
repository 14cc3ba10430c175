import ClusterModel
import Executors
import MigrationRules
import QEMU
import StreamCompression

/// The measurements of a guest from which a migration is predicted. They are the same for every destination.
package struct GuestSample: Sendable {
    /// The memory that QEMU would send in the first pass.
    package let memoryBytes: UInt64
    package let dirtyBytesPerSecond: UInt64
    fileprivate let compression: CompressionForecast?

    /// Returns the expected size of the memory on a link; nil if the migration would send it uncompressed.
    package func compressedBytes(for order: MigrationOrder, linkBytesPerSecond: UInt64) -> UInt64? {
        order.allowsCompression ? compression?.compressedBytes(of: memoryBytes, linkBytesPerSecond: linkBytesPerSecond) : nil
    }
}

extension LocalMachine {
    /// Measures the guest, which takes about a second.
    package func sample() async throws -> GuestSample {
        let (dirty, processID) = (try await dirtyBytesPerSecond(), process.processID)
        let memory = try await onOwnThread("sample memory") { try MemorySample(process: processID) }
        return GuestSample(
            memoryBytes: min(memory?.nonZeroBytes ?? .max, touchedBytes), dirtyBytesPerSecond: dirty,
            compression: memory.map { CompressionForecast(share: $0.compressedShare, compressionBytesPerSecond: $0.bytesPerSecond) })
    }
}
