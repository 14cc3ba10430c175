import ClusterModel
import ISCSI
import NodeStorage
import SCSI
import SharedDisks
import Validation

/// One disk at a seat.
struct ReservationPlace: Sendable {
    let disk: SharedDisk
    let reservations: PersistentReservations
    /// From the start of the disk, in bytes: sixteen blocks of ``ScratchStamp/byteCount``.
    let scratch: UInt64
    /// Else it is the host's, which all that is done on the node shares.
    let hasOwnSession: Bool

    static let heartbeatBlock = 0
    static let streamBlocks = 1...4
    /// Blocks that tests change, and borrow before.
    static let borrowedCount = 5
    /// Written only with what was read from it.
    static let quietBlock = 15

    init(disk: SharedDisk, over session: any SANSession, scratch: UInt64) {
        self.disk = disk
        self.scratch = scratch
        hasOwnSession = session is ISCSISession
        reservations = PersistentReservations(disk.lun, of: session, disk: disk.id.description)
    }

    var deadline: ContinuousClock.Instant { .now + ProbePatience.command }
    func offset(of block: Int) -> UInt64 { scratch + UInt64(block * ScratchStamp.byteCount) }
    func read(_ block: Int) async throws -> [UInt8] { try await disk.read(byteOffset: offset(of: block), count: ScratchStamp.byteCount) }
    func readStream() async throws -> [UInt8] {
        try await disk.read(byteOffset: offset(of: Self.streamBlocks.lowerBound), count: ScratchStamp.byteCount * Self.streamBlocks.count)
    }

    func look() async throws -> (keys: RegisteredKeys, holder: ReservationKey?) {
        let deadline = deadline
        return try await heedless {
            (try await reservations.keys(until: deadline), try await reservations.reservation(until: deadline).holder?.key)
        }
    }

    func register(_ key: ReservationKey) async throws {
        let deadline = deadline
        try await heedless {
            guard !hasOwnSession else { return try await reservations.registerIgnoringExisting(key, until: deadline) }
            // What the host is registered with for anything else is never replaced: the disk refuses that.
            try await reservations.register(key, until: deadline)
        }
    }

    /// Finds a disk anew.
    static func attach(
        _ lun: LogicalUnitNumber, as id: DiskID, over session: any SANSession, scratch: UInt64
    ) async throws -> ReservationPlace {
        var disk = try await heedless { try await SharedDisk.attach(lun, of: session, within: ProbePatience.command) }
        guard disk.id == id else { throw ProbeProblem("The identity of \(lun) changed from \(id) to \(disk.id).") }
        guard scratch <= disk.byteCount, disk.byteCount - scratch >= ScratchPlace.byteCount else {
            throw ProbeProblem("Byte offset \(scratch) is beyond or too close to the end of \(id).")
        }
        disk.commandLimit = ProbePatience.command
        return ReservationPlace(disk: disk, over: session, scratch: scratch)
    }

    /// The first command after a fence ends with the news of it, on each path of the host. Whoever registers or looks may pass over that.
    private func heedless<Value>(_ work: () async throws -> Value) async throws -> Value { try await Self.heedless(work) }
    private static func heedless<Value>(_ work: () async throws -> Value) async throws -> Value {
        for _ in 0..<16 {
            do { return try await work() } catch {
                switch error {
                case ReservationError.preempted, SharedDiskError.reservationPreempted: continue
                default: throw error
                }
            }
        }
        return try await work()
    }
}

/// Where the tests of reservations may write on a disk.
enum ScratchPlace {
    /// The end of the scratch area, so that what other tests leave at its beginning is not taken for ours.
    static let byteOffset = ScratchArea.byteOffset + UInt64(ScratchArea.byteCount) - byteCount
    static let byteCount: UInt64 = 64 << 10

    /// The node looks for itself, whatever it is asked: a disk that carries anything of others, or of machines, is not written to.
    static func check(_ disk: SharedDisk) async throws {
        try ScratchArea.check(try await disk.status(), consequence: "so it is not tested")
        guard ScratchStamp.byteCount % disk.blockByteCount == 0 else {
            throw ProbeProblem("\(disk.id) has blocks of \(disk.blockByteCount) bytes, so it is not tested.")
        }
    }
}
