import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import NodeContext
import RecoveryPoints
import SiteLink
import Synchronization

/// The sending end of the replication service: a connection to the node that stores the replica of one VM.
///
/// Requests do not wait for the replies to earlier ones (decision 0078). An upload can carry several cycles, and cannot be used
/// after an error.
final class ReplicaUpload: ComparedReplica {
    /// Waits for the reply to a request. Call it at most once.
    typealias Pending<Value> = @Sendable () async throws -> Value

    /// Consecutive blocks that are ready to be sent in one message.
    struct Write: Sendable {
        var range: Range<UInt64>
        /// A ``BlockPayload``; nil for zeros.
        var payload: [UInt8]?
    }

    private struct ExpectedReply {
        /// The checkpoint that the reply confirms.
        let checkpoint: CycleCheckpoint?
        let result = Inbox<Result<ReplicaReply, any Error>>()
    }

    private struct State {
        var basePoint: UUID?
        /// Why no more replies can be received.
        var failure: (any Error)?
        var checkpoint: CycleCheckpoint?
        var sentBytes: UInt64 = 0
        /// When the bandwidth limit allows the next write.
        var nextWrite = ContinuousClock.now
    }

    private let channel: SiteChannel
    private let bytesPerSecond: UInt64?
    private let state = Mutex(State())
    /// Keeps the messages of concurrent calls together.
    private let gate = SerialGate()
    /// In the order of the requests.
    private let expectedReplies = Inbox<ExpectedReply>()

    private init(_ channel: SiteChannel, bytesPerSecond: UInt64?) { (self.channel, self.bytesPerSecond) = (channel, bytesPerSecond) }

    /// Connects to the replica of a primary. The other site first creates the replica or updates its definition.
    ///
    /// - Parameter node: The node of the other site that must own the replica; nil for any.
    nonisolated(nonsending) static func with<Value: Sendable>(
        _ environment: NodeEnvironment, entry: ClusterMachine, node: NodeName? = nil,
        _ body: nonisolated(nonsending) (ReplicaUpload) async throws -> Value
    ) async throws -> Value {
        guard let replication = entry.replication, replication.role == .primary, let state = await environment.registry.state else {
            throw APIError(.refused, "\(entry.name) is not replicated from this site. See: apus replica list")
        }
        let offer = ReplicaOffer(entry, replication, node: node, in: state)
        var owner = node
        // The path can lead from any node to the owner, and from there to a new owner.
        for _ in 0..<4 {
            let result: Value? = try await SiteConnector(environment: environment).withChannel(
                to: replication.site, service: .replication, target: owner.map { .node($0) } ?? .anyNode
            ) { channel in
                try channel.requireSupport(for: offer.definition)
                let upload = ReplicaUpload(channel, bytesPerSecond: replication.settings.bytesPerSecond)
                try await channel.send(offer)
                switch try await upload.nextReply() {
                case .redirect(let next):
                    owner = next
                    return nil
                case .ready(let base, let checkpoint, let isEncrypted, _, _):
                    guard isEncrypted || offer.definition.isEncrypted != true else {
                        throw APIError(
                            .refused,
                            "The replica of \(entry.name) is not encrypted. Run at site \(channel.site.name): apus vm encrypt \(entry.name)"
                        )
                    }
                    upload.state.withLock { ($0.basePoint, $0.checkpoint) = (base, checkpoint) }
                    if offer.isFirstCopy { try await upload.beginFirstCopy(of: offer.definition, environment) }
                    let value = try await upload.receivingReplies(during: body)
                    // All commits are durable, and a promotion may have closed the channel already.
                    try? await channel.send(ReplicaRequest.finish)
                    return .some(value)
                default: throw upload.unexpectedReply
                }
            }
            if let result { return result }
        }
        throw APIError(.busy, "The replica of \(entry.name) is being assigned to another node. Try again in a moment.")
    }

    /// Logs that the replica belongs to this VM, before any data is sent.
    private func beginFirstCopy(of vm: VMDefinition, _ environment: NodeEnvironment) async throws {
        try await environment.registry.settle(.changeReplication(vm: vm.id, change: .beginFirstCopy), requestedBy: nil) {
            $0.machine(withID: vm.id)?.awaitsFirstCopy != true
        }
    }

    /// The point that the next cycle changes. If it is nil or unknown to the sender, the sender must compare hashes.
    var basePoint: UUID? { state.withLock { $0.basePoint } }
    /// The disk data that was sent, after compression.
    var sentBytes: UInt64 { state.withLock { $0.sentBytes } }
    /// The last checkpoint that the receiver has confirmed since ``basePoint``.
    var checkpoint: CycleCheckpoint? { state.withLock { $0.checkpoint } }

    /// Starts a cycle in which the receiver keeps the blocks of an interrupted one.
    func keepReceivedBlocks() async throws { try await send(.resume) }

    /// Asks the receiver to make the writes of this cycle durable with a checkpoint.
    func save(_ checkpoint: CycleCheckpoint) async throws {
        _ = try await request(.checkpoint(progress: checkpoint), confirming: checkpoint)
    }

    /// Sends a checkpoint that the receiver stores if the connection ends.
    func mark(_ checkpoint: CycleCheckpoint) async throws { try await send(.mark(progress: checkpoint)) }

    func dataRanges(of disk: String, in range: Range<UInt64>) async throws -> (ranges: [Range<UInt64>], end: UInt64) {
        guard case .dataRanges(let ranges, let end) = try await request(.dataRanges(disk: disk, range: range))(), end > range.lowerBound,
            end == range.upperBound || end < range.upperBound && end.isMultiple(of: UInt64(RecoveryPointStore.blockByteCount))
        else { throw unexpectedReply }
        return (ranges, end)
    }

    func requestHashes(of disk: String, in range: Range<UInt64>) async throws -> Pending<[BlockHash]> {
        let (block, hashSize) = (RecoveryPointStore.blockByteCount, 32)
        let reply = try await request(.hashes(disk: disk, range: range))
        return {
            guard case .hashes(let payload) = try await reply() else { throw self.unexpectedReply }
            let bytes = try BlockPayload.decode(Array(payload), count: (range.count + block - 1) / block * hashSize)
            return stride(from: 0, to: bytes.count, by: hashSize).map { Array(bytes[$0..<$0 + hashSize]) }
        }
    }

    /// Sends entire blocks. A later write of a block replaces an earlier one.
    func send(_ write: Write, to disk: String) async throws {
        guard let payload = write.payload else { return try await zero(disk, in: write.range) }
        try await throttle(payload.count)
        try await send(.write(disk: disk, offset: write.range.lowerBound, count: write.range.count), payload: payload)
        state.withLock { $0.sentBytes += UInt64(payload.count) }
    }

    /// Fills entire blocks with zeros.
    func zero(_ disk: String, in range: Range<UInt64>) async throws { try await send(.zero(disk: disk, range: range)) }

    /// Turns the writes since the last commit into a recovery point, and waits until it is durable.
    func commit(id: UUID, capturedAt: Date, isApplicationConsistent: Bool = false) async throws {
        let request = ReplicaRequest.commit(id: id, capturedAt: WallTime(capturedAt), isApplicationConsistent: isApplicationConsistent)
        guard case .committed = try await self.request(request)() else { throw unexpectedReply }
        state.withLock { ($0.basePoint, $0.checkpoint) = (id, nil) }
    }

    /// Compresses entire blocks.
    static func writes(of bytes: [UInt8], at offset: UInt64) -> [Write] {
        runs(in: bytes).map { run in
            Write(
                range: offset + UInt64(run.range.lowerBound)..<offset + UInt64(run.range.upperBound),
                payload: run.isZero ? nil : BlockPayload.encode(Array(bytes[run.range])))
        }
    }

    /// Compresses the blocks that do not have the given hashes.
    static func writes(of bytes: [UInt8], at offset: UInt64, differingFrom hashes: [BlockHash]) -> [Write] {
        let size = RecoveryPointStore.blockByteCount
        return BlockHashes.differences(of: bytes, from: hashes).ranges.flatMap { blocks in
            let range = blocks.lowerBound * size..<min(blocks.upperBound * size, bytes.count)
            return writes(of: Array(bytes[range]), at: offset + UInt64(range.lowerBound))
        }
    }

    /// Splits data into runs of zero blocks and of other blocks that each fit into one message.
    static func runs(in bytes: [UInt8]) -> [(range: Range<Int>, isZero: Bool)] {
        var runs: [(range: Range<Int>, isZero: Bool)] = []
        for start in stride(from: 0, to: bytes.count, by: RecoveryPointStore.blockByteCount) {
            let end = min(start + RecoveryPointStore.blockByteCount, bytes.count)
            let isZero = Array(bytes[start..<end]).isAllZero
            if let last = runs.last, last.isZero == isZero, isZero || last.range.count < ReplicaRequest.writeLimit {
                runs[runs.count - 1].range = last.range.lowerBound..<end
            } else {
                runs.append((start..<end, isZero))
            }
        }
        return runs
    }

    private func throttle(_ byteCount: Int) async throws {
        guard let bytesPerSecond else { return }
        let due = state.withLock { state in
            // A small credit compensates for the time that reading and compression take.
            state.nextWrite = max(state.nextWrite, .now - .milliseconds(200)) + .seconds(Double(byteCount) / Double(bytesPerSecond))
            return state.nextWrite
        }
        try await Task.sleep(until: due, clock: .continuous)
    }

    private func send(_ request: ReplicaRequest, payload: [UInt8]? = nil, expecting reply: ExpectedReply? = nil) async throws {
        try await gate.run { () async throws in
            if let failure = state.withLock({ $0.failure }) { throw failure }
            try await channel.send(request)
            if let payload { try await channel.send(bytes: payload) }
            if let reply { expectedReplies.put(reply) }
        }
    }

    private func request(_ request: ReplicaRequest, confirming checkpoint: CycleCheckpoint? = nil) async throws -> Pending<ReplicaReply> {
        let reply = ExpectedReply(checkpoint: checkpoint)
        try await send(request, expecting: reply)
        return {
            for await result in reply.result { return try result.get() }
            throw CancellationError()
        }
    }

    private nonisolated(nonsending) func receivingReplies<Value: Sendable>(
        during body: nonisolated(nonsending) (ReplicaUpload) async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { await self.receiveReplies() }
            defer { group.cancelAll() }
            return try await body(self)
        }
    }

    /// Reads replies even if nothing waits for them. Otherwise, both sites could block while they send.
    private func receiveReplies() async {
        for await expected in expectedReplies {
            do {
                if let failure = state.withLock({ $0.failure }) { throw failure }
                let reply = try await nextReply()
                if let checkpoint = expected.checkpoint {
                    guard case .committed = reply else { throw unexpectedReply }
                    state.withLock { $0.checkpoint = checkpoint }
                }
                expected.result.put(.success(reply))
            } catch {
                state.withLock { $0.failure = error }
                expected.result.put(.failure(error))
            }
        }
    }

    private func nextReply() async throws -> ReplicaReply {
        // Zeroing or updating a disk of many terabytes takes hours.
        let end = ContinuousClock.now + .seconds(24 * 3_600)
        while ContinuousClock.now < end {
            let reply = try await channel.receive(ReplicaReply.self, within: .seconds(60))
            guard case .working = reply else { return reply }
        }
        throw APIError(.timeout, "Site \(channel.site.name) did not complete a request within 24 hours. Check its storage.")
    }

    private var unexpectedReply: APIError {
        APIError(.failed, "Site \(channel.site.name) sent an unexpected reply. Check that both sites run the same version.")
    }
}

extension ReplicaOffer {
    /// The label of the volume that the other site maps to one of its own.
    static func volume(of machine: VirtualMachine, in state: ClusterState) -> String {
        let disk = machine.definition.disks.first.flatMap { machine.extents[$0.name]?.disk } ?? machine.ownershipSlot.disk
        return if case .clusterSharedVolume(_, let label)? = state.disks[disk]?.use { label } else { "" }
    }

    fileprivate init(_ entry: ClusterMachine, _ replication: ReplicationState, node: NodeName?, in state: ClusterState) {
        let (machine, definition) = (entry.machine, state.keepingFiltered(entry.machine.definition))
        let images = (state.images ?? [:]).filter { definition.cdroms?.contains(CDROMDrive(image: $0.key)) == true }
        self.init(
            definition: definition, policy: entry.policy, generation: replication.generation, settings: replication.settings,
            volume: Self.volume(of: machine, in: state), images: images.compactMapValues(\.digest), isMoving: replication.move != nil,
            node: node, ruleSets: definition.ruleSetNames(in: state.ruleSets ?? [:]))
        // The entry can be older than the previous upload.
        isFirstCopy = state.machine(withID: definition.id)?.awaitsFirstCopy == true
        isStopped = state.machine(withID: definition.id)?.desired == .stopped ? true : nil
        isBeforeEncryption = definition.isEncrypted == true && machine.encryption == nil ? true : nil
    }
}
