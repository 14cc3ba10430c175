import ClusterModel
import Executors
import MigrationRules
import QEMU
import StreamCompression

extension LocalMachine {
    /// Returns the expected size of ``touchedBytes`` on a link; nil if the migration would send the memory uncompressed.
    package nonisolated func compressedBytes(for order: MigrationOrder, linkBytesPerSecond: UInt64) async throws -> UInt64? {
        guard order.allowsCompression else { return nil }
        let processID = process.processID
        return try await onOwnThread("sample memory") { try MemorySample(process: processID) }
            .flatMap {
                CompressionForecast(share: $0.compressedShare, compressionBytesPerSecond: $0.bytesPerSecond)
                    .compressedBytes(of: touchedBytes, linkBytesPerSecond: linkBytesPerSecond)
            }
    }
}
