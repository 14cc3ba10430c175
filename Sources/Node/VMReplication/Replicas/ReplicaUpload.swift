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
/// Writes do not wait for a reply. An upload can carry several cycles, and cannot be used after an error.
final class ReplicaUpload: Sendable {
    private struct State {
        var basePoint: UUID?
        var level: Int?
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
                switch try await upload.call(offer) {
                case .redirect(let next):
                    owner = next
                    return nil
                case .ready(let base, let level, let checkpoint):
                    upload.state.withLock { ($0.basePoint, $0.level, $0.checkpoint) = (base, level, checkpoint) }
                    if offer.isFirstCopy == true { try await upload.beginFirstCopy(of: offer.definition, environment) }
                    let value = try await body(upload)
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
        // A site with an older release accepts the offer even if it has recovery points.
        guard basePoint == nil else { throw APIError(.refused, ReplicaRejection.earlierReplica(vm.name).description) }
        try await environment.registry.settle(.changeReplication(vm: vm.id, change: .beginFirstCopy), requestedBy: nil) {
            $0.machine(withID: vm.id)?.awaitsFirstCopy == nil
        }
    }

    /// The point that the next cycle changes. If it is nil or unknown to the sender, the sender must compare hashes.
    var basePoint: UUID? { state.withLock { $0.basePoint } }
    /// The disk data that was sent, after compression.
    var sentBytes: UInt64 { state.withLock { $0.sentBytes } }
    /// Whether the receiver stores checkpoints and marks application-consistent points.
    var isCurrentVersion: Bool { state.withLock { $0.level ?? 0 >= ClusterState.recoveryLevel } }
    /// The last checkpoint that the receiver has confirmed since ``basePoint``.
    var checkpoint: CycleCheckpoint? { state.withLock { $0.checkpoint } }

    /// Starts a cycle in which the receiver keeps the blocks of an interrupted one.
    func keepReceivedBlocks() async throws { try await send(.resume) }

    /// Waits until the writes of this cycle are durable with a checkpoint. It does nothing if the receiver is older.
    func save(_ checkpoint: CycleCheckpoint) async throws {
        guard isCurrentVersion else { return }
        guard case .committed = try await call(ReplicaRequest.checkpoint(progress: checkpoint)) else { throw unexpectedReply }
        state.withLock { $0.checkpoint = checkpoint }
    }

    /// The hash of each block in a byte range of the replica.
    func hashes(of disk: String, in range: Range<UInt64>) async throws -> [BlockHash] {
        let (block, hashSize) = (RecoveryPointStore.blockByteCount, 32)
        var hashes: [BlockHash] = []
        for start in stride(from: range.lowerBound, to: range.upperBound, by: Int(ReplicaRequest.hashLimit)) {
            let part = start..<min(start + ReplicaRequest.hashLimit, range.upperBound)
            guard case .hashes(let payload) = try await call(ReplicaRequest.hashes(disk: disk, range: part)) else { throw unexpectedReply }
            let bytes = try BlockPayload.decode(Array(payload), count: (part.count + block - 1) / block * hashSize)
            hashes += stride(from: 0, to: bytes.count, by: hashSize).map { Array(bytes[$0..<$0 + hashSize]) }
        }
        return hashes
    }

    /// Sends entire blocks. A later write of a block replaces an earlier one.
    func write(_ bytes: [UInt8], to disk: String, at offset: UInt64) async throws {
        for run in Self.runs(in: bytes) {
            let start = offset + UInt64(run.range.lowerBound)
            if run.isZero {
                try await zero(disk, in: start..<start + UInt64(run.range.count))
                continue
            }
            let payload = BlockPayload.encode(Array(bytes[run.range]))
            try await throttle(payload.count)
            try await send(.write(disk: disk, offset: start, count: run.range.count), payload: payload)
            state.withLock { $0.sentBytes += UInt64(payload.count) }
        }
    }

    /// Fills entire blocks with zeros.
    func zero(_ disk: String, in range: Range<UInt64>) async throws { try await send(.zero(disk: disk, range: range)) }

    /// Turns the writes since the last commit into a recovery point, and waits until it is durable.
    func commit(id: UUID, capturedAt: Date, isApplicationConsistent: Bool = false) async throws {
        let request = ReplicaRequest.commit(id: id, capturedAt: WallTime(capturedAt), isApplicationConsistent: isApplicationConsistent)
        guard case .committed = try await call(request) else { throw unexpectedReply }
        state.withLock { ($0.basePoint, $0.checkpoint) = (id, nil) }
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

    private func send(_ request: ReplicaRequest, payload: [UInt8]? = nil) async throws {
        try await gate.run { () async throws in
            try await channel.send(request)
            if let payload { try await channel.send(bytes: payload) }
        }
    }

    private func call(_ request: some Encodable & Sendable) async throws -> ReplicaReply {
        try await gate.run { () async throws in
            try await channel.send(request)
            // Zeroing or updating a disk of many terabytes takes hours.
            let end = ContinuousClock.now + .seconds(24 * 3_600)
            while ContinuousClock.now < end {
                let reply = try await channel.receive(ReplicaReply.self, within: .seconds(60))
                guard case .working = reply else { return reply }
            }
            throw APIError(.timeout, "Site \(channel.site.name) did not complete a request within 24 hours. Check its storage.")
        }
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
        let (machine, definition) = (entry.machine, entry.machine.definition)
        let images = (state.images ?? [:]).filter { definition.cdroms?.contains(CDROMDrive(image: $0.key)) == true }
        self.init(
            definition: definition, policy: entry.policy, generation: replication.generation, settings: replication.settings,
            volume: Self.volume(of: machine, in: state), images: images.compactMapValues(\.digest), isMoving: replication.move != nil,
            node: node)
        // The entry can be older than the previous upload.
        isFirstCopy = state.machine(withID: definition.id)?.awaitsFirstCopy
    }
}
