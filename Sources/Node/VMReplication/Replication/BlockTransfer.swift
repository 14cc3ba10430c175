import ClusterModel
import ClusterRules
import Foundation
import NodeStorage
import RecoveryPoints

/// Moves the blocks of one replication cycle to the replica. A step that fails can be repeated, and continues where it stopped.
actor BlockTransfer {
    private static let blockBytes = RecoveryPointStore.blockByteCount
    private static let chunkBytes = 1 << 20
    /// The work that a failure of the receiving node loses.
    private static let checkpointInterval = Duration.seconds(10)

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
            for range in unverified[name] { try await compare(range, of: name, disk) }
            try await send(changed, of: name, reading: disk.read) { changed.remove(upTo: $0, of: name) }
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
        let hashes = try await upload.requestHashes(of: name, in: 0..<UInt64(bytes.count))()
        try await send(ReplicaUpload.writes(of: bytes, at: 0, differingFrom: hashes), to: name)
    }

    /// Sends the spooled blocks, and completes the recovery point.
    func commit(_ cycle: CompletedCycle) async throws {
        precondition(pendingBytes == 0, "\(pendingBytes) bytes of a recovery point were not read")
        meter.begin("sending changes", totalBytes: spooled.byteCount)
        beginPass(cycle.point)
        for name in diskNames {
            try await send(spooled, of: name) { [buffer] ranges in
                var content: [[UInt8]] = []
                for range in ranges { content.append(try await buffer.read(name, at: range.lowerBound, count: range.count)) }
                return content
            } didSend: {
                spooled.remove(upTo: $0, of: name)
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

    private func reportProgress() async throws {
        guard var checkpoint = pass else { return }
        for name in diskNames { checkpoint.offsets[name] = firstUnsentOffset(of: name) }
        if beginContactIfDue() { try await upload.save(checkpoint) } else { try await upload.mark(checkpoint) }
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

    private func compare(_ range: Range<UInt64>, of name: String, _ disk: any BlockSource) async throws {
        let comparison = DiskComparison(range, of: name, disk, with: upload)
        try await TransferBatch.run {
            try await comparison.next()
        } send: { writes, end in
            try await send(writes, to: name)
            markVerified(range.lowerBound..<end, of: name)
            try await reportProgress()
        }
        markVerified(range, of: name)
    }

    private func markVerified(_ range: Range<UInt64>, of name: String) {
        meter.advance(by: unverified.first(of: name, limit: range.count)?.clamped(to: range).count ?? 0)
        unverified.remove(upTo: range.upperBound, of: name)
    }

    /// Sends ranges without a comparison.
    private func send(
        _ ranges: DiskRanges, of name: String, reading read: @escaping @Sendable ([Range<UInt64>]) async throws -> [[UInt8]],
        didSend: (_ end: UInt64) -> Void
    ) async throws {
        var unread = ranges
        try await TransferBatch.run {
            let batch = unread.prefix(of: name, limit: Self.chunkBytes)
            guard let end = batch.last?.upperBound else { return nil }
            unread.remove(upTo: end, of: name)
            return TransferBatch(end: end) { zip(batch, try await read(batch)).flatMap { ReplicaUpload.writes(of: $1, at: $0.lowerBound) } }
        } send: { writes, end in
            try await send(writes, to: name)
            didSend(end)
            meter.advance(by: writes.reduce(0) { $0 + $1.range.count })
            try await reportProgress()
        }
    }

    private func send(_ writes: [ReplicaUpload.Write], to name: String) async throws {
        for write in writes {
            try await upload.send(write, to: name)
            count(changedBytes: write.range.count)
        }
    }

    private func count(changedBytes: Int) {
        let sent = upload.sentBytes
        meter.count(changedBytes: UInt64(changedBytes), sentBytes: sent - countedBytes)
        countedBytes = sent
    }
}
