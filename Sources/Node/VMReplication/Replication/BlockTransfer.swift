import ClusterModel
import ClusterRules
import Foundation
import RecoveryPoints
import VMRuntime

/// Moves the blocks of one replication cycle to the replica. A step that fails can be repeated, and continues where it stopped.
actor BlockTransfer {
    private static let blockBytes = RecoveryPointStore.blockByteCount
    private static let chunkBytes = 1 << 20
    /// The range whose hashes one request fetches.
    private static let windowBytes = 64 << 20
    /// The work that an interruption loses.
    private static let checkpointInterval = Duration.seconds(10)
    private static let zeroHashes = Array(repeating: BlockHashes.zero, count: chunkBytes / blockBytes)

    private let upload: ReplicaUpload
    private let meter: ReplicationMeter
    private let takeBulkSlot: @Sendable () async -> Bool
    private var countedBytes: UInt64
    /// Blocks that are sent only if their hashes differ.
    private var unverified = DiskRanges()
    private(set) var changed = DiskRanges()
    private var spooled = DiskRanges()
    private let buffer: BlockSpool
    /// The last pass that sent blocks to the replica.
    private var pass: CycleCheckpoint?
    private var lastContact = ContinuousClock.now
    private let diskNames: [String]
    nonisolated let space: SpoolSpace

    init(
        of machine: VirtualMachine, to upload: ReplicaUpload, space: SpoolSpace, meter: ReplicationMeter,
        takeBulkSlot: @escaping @Sendable () async -> Bool
    ) {
        (self.upload, self.meter, self.takeBulkSlot, countedBytes) = (upload, meter, takeBulkSlot, upload.sentBytes)
        (self.space, diskNames) = (space, machine.definition.disks.map(\.name))
        buffer = BlockSpool { try await space.allocate(upTo: $0) }
    }

    /// The checkpoint that the replica has stored.
    var checkpoint: CycleCheckpoint? { upload.checkpoint }
    /// The bitmaps that the stored checkpoint and the next one refer to.
    var checkpointBitmaps: [UUID] { (checkpoint?.points ?? []) + (pass?.points ?? []) }
    var needsComparison: Bool { unverified.byteCount > 0 }
    /// The size of the blocks that remain to be read.
    var pendingBytes: UInt64 { unverified.byteCount + changed.byteCount }

    func add(changed ranges: [Range<UInt64>], of disk: String) { changed.insert(ranges, of: disk) }
    /// Reading a small gap is faster than another request for hashes.
    func add(unverified ranges: [Range<UInt64>], of disk: String) { unverified.insert(ranges, of: disk, bridging: 1 << 20) }

    /// Makes the replica keep the blocks of an interrupted cycle. This cycle must compare all blocks, or resume the checkpoint.
    func keepReceivedBlocks() async throws { try await upload.keepReceivedBlocks() }

    /// Starts a pass that sends the blocks that were added.
    ///
    /// - Parameter point: Names a record of all writes that the added blocks do not cover.
    func beginPass(_ point: UUID) {
        pass = CycleCheckpoint(point: point, previous: pass?.point, byteCount: pendingBytes + spooled.byteCount)
        lastContact = .now
    }

    /// Continues the pass of a checkpoint, and skips the added blocks that the replica has received.
    func resumePass(_ checkpoint: CycleCheckpoint) {
        pass = checkpoint
        for name in diskNames {
            let end = (checkpoint.offsets[name] ?? .max) / UInt64(Self.blockBytes) * UInt64(Self.blockBytes)
            unverified.remove(upTo: end, of: name)
            changed.remove(upTo: end, of: name)
        }
    }

    /// The first offset of a disk that remains to be sent.
    func firstUnsentOffset(of disk: String) -> UInt64? {
        [unverified, changed, spooled].compactMap { $0.first(of: disk, limit: 1)?.lowerBound }.min()
    }

    /// Sends the pending blocks directly.
    func send(from disks: [String: any BlockSource]) async throws {
        if pendingBytes > CapturePlan.bulkBytes, await !takeBulkSlot() { throw CycleInterruption.noBulkSlot }
        meter.begin(
            upload.basePoint == nil ? "copying disks" : needsComparison ? "comparing disks" : "sending changes", totalBytes: pendingBytes)
        for (name, disk) in disks {
            while let window = unverified.first(of: name, limit: Self.windowBytes) { try await compare(window, of: name, disk) }
            try await readChanges(of: name, from: disk) { bytes, offset in
                try await self.saveProgressIfDue()
                try await self.write(bytes, to: name, at: offset)
            }
        }
    }

    /// Copies the changed blocks to the spool. A block that several passes copy is stored and sent once.
    func spool(from disks: [String: any BlockSource]) async throws {
        meter.begin("reading changes", totalBytes: pendingBytes)
        for (name, disk) in disks where !changed[name].isEmpty {
            spooled.insert(changed[name], of: name)
            try await readChanges(of: name, from: disk) { bytes, offset in
                // An empty write keeps the receiver from closing an idle upload.
                if await self.beginContactIfDue() { try await self.upload.zero(name, in: 0..<0) }
                try await self.buffer.write(bytes, to: name, at: offset)
            }
        }
    }

    /// Sends the blocks of the UEFI variables and the TPM state that differ. No bitmap covers them.
    func send(firmware bytes: [UInt8]?) async throws {
        guard let bytes else { return }
        let name = VirtualMachine.firmwareVariablesName
        try await write(bytes, to: name, at: 0, unlessIn: upload.hashes(of: name, in: 0..<UInt64(bytes.count)))
    }

    /// Sends the spooled blocks, and completes the recovery point.
    func commit(_ cycle: CompletedCycle) async throws {
        precondition(pendingBytes == 0, "\(pendingBytes) bytes of a recovery point were not read")
        meter.begin("sending changes", totalBytes: spooled.byteCount)
        beginPass(cycle.point)
        for name in diskNames {
            while let chunk = spooled.first(of: name, limit: Self.chunkBytes) {
                try await saveProgressIfDue()
                try await write(buffer.read(name, at: chunk.lowerBound, count: chunk.count), to: name, at: chunk.lowerBound)
                spooled.remove(upTo: chunk.upperBound, of: name)
                meter.advance(by: chunk.count)
            }
        }
        // The kernel discards the pages of a closed file instead of writing them.
        await buffer.removeAll()
        meter.begin("completing the recovery point")
        try await upload.commit(id: cycle.point, capturedAt: cycle.capturedAt, isApplicationConsistent: cycle.freeze == .held)
        count(changedBytes: 0)
        meter.complete(capturedAt: cycle.capturedAt)
    }

    private func beginContactIfDue() -> Bool {
        guard lastContact.duration(to: .now) >= Self.checkpointInterval else { return false }
        lastContact = .now
        return true
    }

    private func saveProgressIfDue() async throws {
        guard beginContactIfDue(), var checkpoint = pass else { return }
        for name in diskNames { checkpoint.offsets[name] = firstUnsentOffset(of: name) }
        try await upload.save(checkpoint)
        lastContact = .now
    }

    /// Reads in batches, because scattered blocks would otherwise each wait for a round trip to the storage.
    private func readChanges(
        of name: String, from disk: any BlockSource, into consume: @Sendable ([UInt8], _ offset: UInt64) async throws -> Void
    ) async throws {
        while case let batch = changed.prefix(of: name, limit: disk.batchBytes), !batch.isEmpty {
            for (range, bytes) in zip(batch, try await disk.read(batch)) {
                try await consume(bytes, range.lowerBound)
                changed.remove(upTo: range.upperBound, of: name)
                meter.advance(by: range.count)
            }
        }
    }

    private func compare(_ window: Range<UInt64>, of name: String, _ disk: any BlockSource) async throws {
        var remote = try await upload.hashes(of: name, in: window)[...]
        let zeros = RangeSet(try await disk.zeroRanges(in: window)).ranges
        for start in stride(from: window.lowerBound, to: window.upperBound, by: Self.chunkBytes) {
            let chunk = start..<min(start + UInt64(Self.chunkBytes), window.upperBound)
            let hashes = Array(remote.prefix(Self.zeroHashes.count))
            remote = remote.dropFirst(hashes.count)
            if !(zeros.contains { chunk.clamped(to: $0) == chunk } && hashes == Self.zeroHashes) {
                try await write(disk.read([chunk])[0], to: name, at: start, unlessIn: hashes)
            }
            unverified.remove(upTo: chunk.upperBound, of: name)
            try await saveProgressIfDue()
            meter.advance(by: chunk.count)
        }
    }

    /// Writes the blocks whose hashes differ from those of the replica.
    private func write(_ bytes: [UInt8], to name: String, at offset: UInt64, unlessIn remote: [BlockHash]) async throws {
        for blocks in BlockHashes.differences(of: bytes, from: remote).ranges {
            let range = blocks.lowerBound * Self.blockBytes..<min(blocks.upperBound * Self.blockBytes, bytes.count)
            try await write(Array(bytes[range]), to: name, at: offset + UInt64(range.lowerBound))
        }
    }

    private func write(_ bytes: [UInt8], to name: String, at offset: UInt64) async throws {
        try await upload.write(bytes, to: name, at: offset)
        count(changedBytes: bytes.count)
    }

    private func count(changedBytes: Int) {
        let sent = upload.sentBytes
        meter.count(changedBytes: UInt64(changedBytes), sentBytes: sent - countedBytes)
        countedBytes = sent
    }
}
