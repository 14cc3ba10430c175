import ClusterModel
import Foundation
import ISCSI
import NodeStorage
import SCSI
import SharedDisks

/// What a seat may leave on disks, written down before it does anything: whoever finds it can take it back.
struct ReservationTrace: ProbeTrace {
    struct Disk: Codable, Hashable, Sendable {
        var id: DiskID
        /// Where in the disk's scratch area the seat's blocks lie.
        var scratch: UInt64
        /// What was there, once it was read.
        var borrowed: Data?
    }
    static let prefix = "keys"
    static let remains = "reservation keys that start with 0x4156 on disks"
    var seat: UUID
    var run: UUID
    var key: ReservationKey
    var disks: [Disk]

    /// No two seats have one: a target that keeps registrations by initiator port knows the seat again by it.
    var identity: ISCSISessionIdentity { ISCSISessionIdentity(stableFor: "validation seat \(seat)") }
    var id: UUID { seat }
    var clause: String { "removed key \(key) from \(disks.map(\.id.rawValue).joined(separator: ", "))" }

    func takeBack(_ storage: StorageAccess) async throws {
        let session = try await storage.session(as: identity, within: ProbePatience.command)
        do { try await clean(over: session, of: storage) } catch {
            await session.close()
            throw error
        }
        await session.close()
    }

    /// - Throws: When something may still be there.
    func clean(over session: any SANSession, of storage: StorageAccess) async throws {
        var problem: (any Error)?
        // One disk that cannot be cleaned must not keep the key on the others.
        for disk in disks {
            do { try await clean(disk, session, storage) } catch { problem = problem ?? error }
        }
        if let problem { throw problem }
    }

    private func clean(_ disk: Disk, _ session: any SANSession, _ storage: StorageAccess) async throws {
        // It may have another number since.
        let lun = try await storage.knownDisk(disk.id).lun
        let place = try await ReservationPlace.attach(lun, as: disk.id, over: session, scratch: disk.scratch)
        if let borrowed = disk.borrowed { try await restore(borrowed, place) }
        do {
            guard try await place.look().keys.keys.contains(key) else { return }
        } catch let error as ReservationError where error.isUnknownCommand { return }
        for isOrphaned in [false, true] {
            try await place.register(key)
            if isOrphaned {
                // What an earlier session left bears the same key, and stays until somebody preempts it. Other paths of this host lose theirs with it.
                try await place.reservations.preempt(key, key: key, until: place.deadline)
                try await place.register(key)
            }
            try await place.reservations.unregister(key, until: place.deadline)
            guard try await place.look().keys.keys.contains(key) else { return }
        }
        throw ProbeProblem("\(disk.id) still lists key \(key) after it was unregistered.")
    }

    /// Only blocks that still bear the mark of this run: whatever else is there now somebody else has written.
    private func restore(_ borrowed: Data, _ place: ReservationPlace) async throws {
        let size = ScratchStamp.byteCount
        var isRegistered = false
        for index in 0..<borrowed.count / size {
            let now = try await place.disk.read(byteOffset: place.offset(of: index), count: size)
            guard ScratchStamp.isMarked(now, by: run) else { continue }
            if !isRegistered { try await place.register(key) }
            isRegistered = true
            let start = borrowed.startIndex + index * size
            try await place.disk.write(byteOffset: place.offset(of: index), bytes: [UInt8](borrowed[start..<start + size]), durable: true)
        }
    }
}

/// What tests write into blocks of a scratch area: whoever reads it knows of which run it is.
enum ScratchStamp {
    /// A multiple of every block size in use.
    static let byteCount = 4_096
    private static let magic = Array("APUSTEST".utf8)

    static func block(_ run: UUID, seat: UUID, counter: UInt64) -> [UInt8] {
        var bytes = magic
        bytes += withUnsafeBytes(of: run.uuid) { Array($0) }
        bytes += withUnsafeBytes(of: seat.uuid) { Array($0) }
        bytes += withUnsafeBytes(of: counter.bigEndian) { Array($0) }
        return bytes + [UInt8](repeating: 0, count: byteCount - bytes.count)
    }

    /// Whether any of the blocks bears the mark of any run.
    static func areMarked(_ bytes: [UInt8]) -> Bool {
        stride(from: 0, to: bytes.count, by: byteCount).contains { bytes[$0...].starts(with: magic) }
    }

    static func isMarked(_ bytes: [UInt8], by run: UUID) -> Bool {
        bytes.starts(with: magic + withUnsafeBytes(of: run.uuid) { Array($0) })
    }
}

extension ReservationError {
    /// The device has no persistent reservations, so that nothing can be registered there.
    var isUnknownCommand: Bool {
        guard case .refused(_, _, .checkCondition, let sense?) = self else { return false }
        return sense.key == .illegalRequest
    }
}
