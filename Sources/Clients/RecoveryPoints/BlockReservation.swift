import DiskImages

/// A disk that allocates a block at its first write, and keeps it allocated. The store reserves the blocks of such a disk in advance.
public protocol ThinlyProvisioned: ImageBytes {
    /// Whether snapshots can share the allocated blocks, so that overwriting one needs space too.
    var hasSnapshots: Bool { get }
}

/// Allocates blocks on a thin disk by rewriting their present content. An interruption therefore changes no recovery point.
struct BlockReservation {
    private let disk: BlockDevice
    private let hasSnapshots: Bool
    /// The allocation status at the last block.
    private var run = ImageRun(isZero: false, end: 0)
    private var hasWritten = false

    /// Returns nil for a thick disk.
    init?(on disk: BlockDevice) {
        guard let thin = disk.bytes as? any ThinlyProvisioned else { return nil }
        (self.disk, hasSnapshots) = (disk, thin.hasSnapshots)
    }

    /// Reserves the space for writing some blocks. Their numbers must be higher than those of the previous call.
    mutating func add(_ blocks: [Int: [UInt8]]) async throws {
        var numbers: [Int] = []
        for number in blocks.keys.sorted() {
            let offset = UInt64(number * disk.blockSize)
            if !hasSnapshots, offset >= run.end { run = await disk.bytes.run(at: offset) }
            if hasSnapshots || run.isZero { numbers.append(number) }
        }
        guard !numbers.isEmpty else { return }
        hasWritten = true
        // A block that stays zero needs only the metadata of the image.
        try await disk.write(disk.readSparse(numbers), allocating: Set(numbers.filter { blocks[$0]?.isAllZero == false }))
    }

    /// Makes the allocation durable.
    func finish() async throws { if hasWritten { try await disk.bytes.synchronize() } }
}
