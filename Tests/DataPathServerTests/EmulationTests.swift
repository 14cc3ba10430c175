import ClusterModel
import SCSI
import SeededRandom
import SharedDisks
import Testing

@testable import EmulatedDisks

@Suite(.timeLimit(.minutes(1)))
struct EmulationTests {
    private static let key = ReservationKey(rawValue: 7)
    private static let other = ReservationKey(rawValue: 9)

    @Test("The SCSI client parses the identity, limits and reservations of a backend")
    func replies() async throws {
        let keys = RegisteredKeys(generation: 3, keys: (1...300).map { ReservationKey(rawValue: $0) })
        let reservation = CurrentReservation(generation: 3, holder: .init(key: Self.key, type: PersistentReservations.type))
        let backend = ManualBackend { operation in
            switch operation {
            case .readKeys: .keys(keys)
            case .readReservation: .reservation(reservation)
            default: .size(2 << 20)
            }
        }
        let session = try await EmulatedSession.open(name: "manual") { backend }
        let disk = try #require(try await SharedDisk.find(backend.properties.id, hint: nil, on: session, within: .seconds(30)))
        #expect(disk.byteCount == 2 << 20 && disk.product == "Manual")
        #expect(disk.limits.maximumUnmapBlocks == 262_144)
        #expect(disk.limits.maximumWriteSameBlocks == 262_144)
        let caching = try CachingModePage(parsing: try await session.execute(.cachingModePage, on: .zero, within: .seconds(30)).data)
        #expect(caching.takesForcedWrites && !caching.hasWriteCache)
        let (reservations, end) = (PersistentReservations(.zero, of: session, disk: "manual"), ContinuousClock.now + .seconds(30))
        #expect(try await reservations.capabilities(until: end).types == [PersistentReservations.type])
        #expect(try await reservations.keys(until: end) == keys)
        #expect(try await reservations.reservation(until: end) == reservation)
    }

    @Test(arguments: [
        ReservationAction.register(old: key, new: other, persistent: true), .registerAndIgnore(new: key, persistent: false),
        .reserve(key: key, PersistentReservations.type), .release(key: key, PersistentReservations.type), .clear(key: key),
        .preempt(key: key, victim: other, PersistentReservations.type),
    ])
    func reservationReachesBackend(action: ReservationAction) async throws {
        let backend = ManualBackend { if case .reserve(action) = $0 { .reservationConflict } else { .unsupported } }
        let session = try await EmulatedSession.open(name: "manual") { backend }
        #expect(try await session.execute(.reserve(action), on: .zero, within: .seconds(30)).status == .reservationConflict)
    }

    @Test("A write keeps its data and its FUA flag after a timeout and the end of its session")
    func timeout() async throws {
        let backend = ManualBackend()
        let session = try await EmulatedSession.open(name: "manual") { backend }
        let data = [UInt8](repeating: 5, count: 512)
        let write = SCSICommand.write16(at: 1, data: data, blockByteCount: 512, forceUnitAccess: true)
        let late = await #expect(throws: SCSITransportError.self) { try await session.execute(write, on: .zero, within: .milliseconds(1)) }
        #expect(late?.cause == .deadline && late?.outcome == .unknown)
        await session.drop()
        let lost = await #expect(throws: SCSITransportError.self) { try await session.execute(write, on: .zero, within: .seconds(30)) }
        #expect(lost?.cause == .transportLost && lost?.outcome == .notSent)
        let pending: [UInt8]? = if case .write(512, let memory, true) = backend.operations.first { Array(memory) } else { nil }
        #expect(pending == data)
        try backend.completeFirst()
    }

    @Test("No command reaches bytes outside the disk", arguments: UInt64(0)..<4)
    func malformedCommands(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let disk = EmulatedDisk(
            ManualBackend { operation in
                let end: UInt64
                switch operation {
                case .read(let offset, let memory): end = offset + UInt64(memory.count)
                case .write(let offset, let memory, _): end = offset + UInt64(memory.count)
                case .zero(let offset, let count, _): end = offset + count
                default: return .size(1 << 20)
                }
                #expect(end <= 1 << 20, "seed \(seed)")
                return .success
            })
        for _ in 0..<5_000 {
            var block = BlockCommand.read.descriptorBlock(at: UInt64(2_046 + random.below(4)), count: UInt32(random.below(3)))
            block[0] = random.pick([0x00, 0x12, 0x42, 0x5a, 0x5e, 0x5f, 0x88, 0x8a, 0x91, 0x93, 0x9e, 0xa0]) ?? 0
            for _ in 0..<random.below(4) { block[random.below(16)] = UInt8(random.below(256)) }
            if random.chance(100) { block.removeLast(random.below(17)) }
            let buffer = AlignedBuffer(zeros: random.pick([0, 3, 24, 512, 1_024]) ?? 0)
            let isSent = disk.execute(block, on: .zero, memory: buffer.bytes) { _ in withExtendedLifetime(buffer) {} }
            #expect(isSent)
        }
    }
}
