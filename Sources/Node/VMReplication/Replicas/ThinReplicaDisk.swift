import DiskImages
import RecoveryPoints

/// Marks a disk as thin for the recovery point store.
struct ThinReplicaDisk: ThinlyProvisioned {
    let base: any ImageBytes
    let hasSnapshots: Bool

    var byteCount: UInt64 { base.byteCount }
    var blockByteCount: Int { base.blockByteCount }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] { try await base.read(at: offset, count: count) }
    func write(_ bytes: [UInt8], at offset: UInt64) async throws { try await base.write(bytes, at: offset) }
    func zero(at offset: UInt64, count: UInt64) async throws { try await base.zero(at: offset, count: count) }
    func synchronize() async throws { try await base.synchronize() }
    func run(at offset: UInt64) async -> ImageRun { await base.run(at: offset) }
}
