import ClusterRules
import RecoveryPoints

/// The requests with which a comparison examines a replica.
protocol ComparedReplica: Sendable {
    /// Lists the parts of a range that can contain data. All other bytes before `end` are zero.
    func dataRanges(of disk: String, in range: Range<UInt64>) async throws -> (ranges: [Range<UInt64>], end: UInt64)
    /// Requests the hash of each block in a range of at most ``ReplicaRequest/hashLimit`` bytes.
    func requestHashes(of disk: String, in range: Range<UInt64>) async throws -> ReplicaUpload.Pending<[BlockHash]>
}

/// Produces the batches that make a range of a replica equal to a disk (decision 0078). It serves one task.
actor DiskComparison {
    private static let blockBytes = RecoveryPointStore.blockByteCount
    private static let batchBytes = 2 << 20
    /// The data whose hashes are requested in advance. It allows 1.3 GB/s at a round-trip time of 50 ms.
    private static let lookaheadBytes = 64 << 20
    /// The range of one query for the local allocation.
    private static let windowBytes = 32 << 30

    private let name: String
    private let disk: any BlockSource
    private let replica: any ComparedReplica
    /// The part of the range that follows the current plan.
    private var unplanned: Range<UInt64>
    private var plan: ComparisonPlan?
    private var remote: (ranges: [Range<UInt64>], end: UInt64) = ([], 0)
    private var queue: [(batch: TransferBatch, byteCount: Int)] = []
    private var queuedBytes = 0

    init(_ range: Range<UInt64>, of name: String, _ disk: any BlockSource, with replica: any ComparedReplica) {
        (unplanned, self.name, self.disk, self.replica) = (range, name, disk, replica)
    }

    /// Returns nil if the rest of the range is zero at both sites.
    func next() async throws -> TransferBatch? {
        while queuedBytes < Self.lookaheadBytes {
            let segments = plan?.nextBatch(limit: Self.batchBytes) ?? []
            if let last = segments.last {
                try await enqueue(segments, end: last.range.upperBound)
            } else if unplanned.isEmpty {
                break
            } else {
                try await planNextWindow()
            }
        }
        guard !queue.isEmpty else { return nil }
        queuedBytes -= queue[0].byteCount
        return queue.removeFirst().batch
    }

    private func planNextWindow() async throws {
        try Task.checkCancellation()
        if remote.end <= unplanned.lowerBound { remote = try await replica.dataRanges(of: name, in: unplanned) }
        let window: Range<UInt64> = (unplanned.lowerBound..<remote.end).prefix(Self.windowBytes)
        let zeros = try await disk.zeroRanges(in: window)
        plan = ComparisonPlan(window, localZeros: zeros, remoteData: remote.ranges, blockBytes: UInt64(Self.blockBytes))
        unplanned = window.upperBound..<unplanned.upperBound
    }

    private func enqueue(_ segments: [ComparisonPlan.Segment], end: UInt64) async throws {
        var replies: [ReplicaUpload.Pending<[BlockHash]>?] = []
        for segment in segments {
            replies.append(segment.hasRemoteData ? try await replica.requestHashes(of: name, in: segment.range) : nil)
        }
        let batch = TransferBatch(end: end) { [disk, replies] in try await Self.differences(in: segments, of: disk, replies: replies) }
        let byteCount = segments.reduce(0) { $0 + $1.range.count }
        queue.append((batch, byteCount))
        queuedBytes += byteCount
    }

    private static func differences(
        in segments: [ComparisonPlan.Segment], of disk: any BlockSource, replies: [ReplicaUpload.Pending<[BlockHash]>?]
    ) async throws -> [ReplicaUpload.Write] {
        var content = try await disk.read(segments.filter(\.hasLocalData).map(\.range))
        var writes: [ReplicaUpload.Write] = []
        for (segment, reply) in zip(segments, replies) {
            let zeroHashes = Array(repeating: BlockHashes.zero, count: (segment.range.count + blockBytes - 1) / blockBytes)
            let hashes = try await reply?() ?? zeroHashes
            guard segment.hasLocalData || hashes != zeroHashes else { continue }
            let bytes = segment.hasLocalData ? content.removeFirst() : [UInt8](repeating: 0, count: segment.range.count)
            writes += ReplicaUpload.writes(of: bytes, at: segment.range.lowerBound, differingFrom: hashes)
        }
        return writes
    }
}
