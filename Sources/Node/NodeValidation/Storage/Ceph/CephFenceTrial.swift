import Ceph
import ClusterModel
import EmulatedDisks
import Executors
import SCSI
import SharedDisks
import Synchronization

/// Fences a Ceph client while it writes, with the commands of a real failover. Ceph fences clients, so both can be on one node.
final class CephFenceTrial: Sendable {
    struct Outcome: Codable, Hashable, Sendable {
        var fenceMilliseconds: Int
        /// The writes that started after the fence and succeeded.
        var lateWrites: Int
        /// The blocks of the successor that the fenced client overwrote.
        var overwrittenBlocks: Int
    }

    static let imageByteCount: UInt64 = 64 << 20
    /// One block in each object, so that the writes go to different OSDs.
    private static let offsets = Array(stride(from: 0, to: imageByteCount, by: 4 << 20))
    private static let victimBlock = [UInt8](repeating: 0xAA, count: 4_096)
    private static let successorBlock = [UInt8](repeating: 0x55, count: 4_096)

    private let image: RBDImage
    private let id: DiskID
    private let isFenced = Atomic(false)
    private var deadline: ContinuousClock.Instant { .now + ProbePatience.command }

    init(image: RBDImage, id: DiskID) { (self.image, self.id) = (image, id) }

    func run() async throws -> Outcome {
        try await withClient { victim in try await withClient { successor in try await fence(victim, from: successor) } }
    }

    private func withClient(_ body: (SharedDisk) async throws -> Outcome) async throws -> Outcome {
        let session = try await EmulatedSession.open(name: image.name) { [image, id] in try RBDBackend(image: image, id: id) }
        let outcome = await Result(of: {
            var disk = try await SharedDisk.attach(.zero, of: session, within: ProbePatience.command)
            disk.commandLimit = ProbePatience.command
            return try await body(disk)
        })
        await session.close()
        return try outcome.get()
    }

    private func fence(_ victim: SharedDisk, from successor: SharedDisk) async throws -> Outcome {
        let (victimKey, ownKey) = (ReservationKey(rawValue: 1), ReservationKey(rawValue: 2))
        let reservations = PersistentReservations(.zero, of: successor.transport, disk: image.name)
        try await PersistentReservations(.zero, of: victim.transport, disk: image.name).registerIgnoringExisting(victimKey, until: deadline)
        try await reservations.registerIgnoringExisting(ownKey, until: deadline)
        try await reservations.reserve(ownKey, until: deadline)
        // The trial proves nothing unless the victim can write before the fence.
        try await fill(victim, with: Self.victimBlock)

        async let writers = Self.offsets.concurrentMap { try await self.writesAfterFence(victim, at: $0) }
        let start = ContinuousClock.now
        try await reservations.preempt(victimKey, key: ownKey, until: deadline)
        try await successor.resetBarrier()
        isFenced.store(true, ordering: .sequentiallyConsistent)
        let duration = ContinuousClock.now - start
        try await fill(successor, with: Self.successorBlock)
        let lateWrites = try await writers.count { $0 }
        let blocks = try await Self.offsets.concurrentMap { try await successor.read(byteOffset: $0, count: Self.successorBlock.count) }
        return Outcome(
            fenceMilliseconds: Int(duration / .milliseconds(1)), lateWrites: lateWrites,
            overwrittenBlocks: blocks.count { $0 != Self.successorBlock })
    }

    private func fill(_ disk: SharedDisk, with block: [UInt8]) async throws {
        _ = try await Self.offsets.concurrentMap { try await disk.write(byteOffset: $0, bytes: block, durable: true) }
    }

    /// Rewrites a block until Ceph rejects it, or accepts a write that started after the fence.
    private func writesAfterFence(_ disk: SharedDisk, at offset: UInt64) async throws -> Bool {
        while true {
            try Task.checkCancellation()
            let isLate = isFenced.load(ordering: .sequentiallyConsistent)
            do { try await disk.write(byteOffset: offset, bytes: Self.victimBlock, durable: true) } catch {
                switch error {
                case .reservationConflict, .reservationPreempted: return false
                default: throw error
                }
            }
            if isLate { return true }
        }
    }
}
