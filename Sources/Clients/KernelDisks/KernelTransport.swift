import CBlockDevice
import Executors
import Foundation
public import SCSI
import Synchronization

/// The shared disks that the kernel has block devices for, as one target.
///
/// Data goes to the block device, so that multipath chooses the path and repeats what a path lost. What is asked of the disk itself, reservations
/// above all, goes to its paths: a registration to each of them, since each is a nexus of its own (SPC-4 5.12). An NVMe disk is asked in its own words.
public final class KernelTransport: SCSITransport {
    public let name = "the block devices of this host"
    private let system: String
    private let known = Mutex(Known())
    private let devices = OpenDevices()

    private struct Known {
        var disks: [LogicalUnitNumber: KernelDisk] = [:]
        /// By ``KernelDisk/name``; never given to another disk.
        var numbers: [String: LogicalUnitNumber] = [:]
        /// Writes, and changes of reservations, that the kernel has not answered, in the order of their numbers.
        var changes: [LogicalUnitNumber: Set<UInt64>] = [:]
        var changeCount: UInt64 = 0
        var registrations: [LogicalUnitNumber: PathRegistration] = [:]
        /// The redundant paths that have a pending command.
        var busyPaths: Set<String> = []

        mutating func beginChange(of lun: LogicalUnitNumber) -> UInt64 {
            changeCount += 1
            changes[lun, default: []].insert(changeCount)
            return changeCount
        }
    }

    /// - Parameter system: As of ``KernelDisk/all(in:)``.
    public init(system: String = "/sys") { self.system = system }

    /// The disk with this number, and the devices that it has at this moment.
    public func disk(_ lun: LogicalUnitNumber) -> KernelDisk? {
        guard let last = known.withLock({ $0.disks[lun] }) else { return nil }
        return last.current(in: system) ?? lookedUp(lun)
    }

    private func lookedUp(_ lun: LogicalUnitNumber) -> KernelDisk? {
        _ = look()
        return known.withLock { $0.disks[lun] }
    }

    /// Looks which disks there are. Each has the number that the array gave it, or the next one that no other disk has.
    private func look() -> [LogicalUnitNumber] {
        let found = KernelDisk.all(in: system)
        return known.withLock { known in
            // Multipath holds writes back for a disk without paths, so that one must not be forgotten.
            known.disks = known.disks.compactMapValues { $0.current(in: system) }.filter(\.value.paths.isEmpty)
            for disk in found {
                var number = known.numbers[disk.name]
                if number == nil {
                    let taken = Set(known.numbers.values)
                    number = (disk.lun...LogicalUnitNumber.largest).lazy.compactMap { LogicalUnitNumber($0) }.first { !taken.contains($0) }
                }
                guard let number else { continue }
                known.numbers[disk.name] = number
                known.disks[number] = disk
            }
            return known.disks.keys.sorted()
        }
    }

    public func execute(
        _ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration
    ) async throws(SCSITransportError) -> SCSIReply {
        if command.descriptorBlock[0] == Operation.reportLUNs { return reportLUNs() }
        guard let disk = disk(lun) ?? lookedUp(lun) else {
            return SCSIReply(status: .checkCondition, sense: SCSISense(key: .illegalRequest, code: 0x2500))
        }
        let change = Operation.changing.contains(command.descriptorBlock[0]) ? known.withLock { $0.beginChange(of: lun) } : nil
        return try await Blocking.run("\(command.name) on \(disk.device)", within: limit) { [self] () throws(SCSITransportError) in
            defer { if let change { known.withLock { _ = $0.changes[lun]?.remove(change) } } }
            let reply = try DiskWork(disk: disk, command: command, limit: limit, devices: devices).reply()
            if reply.status == .good, let new = PathRegistration(command) { known.withLock { $0.registrations[lun] = new } }
            return reply
        }
    }

    /// The size of the block device, which lags behind a LUN that has grown.
    public func accessibleByteCount(of lun: LogicalUnitNumber) -> UInt64? { disk(lun)?.byteCount(in: system) }

    /// Makes the kernel and multipath adopt the new size of a LUN.
    public func rescan(_ lun: LogicalUnitNumber) async throws { try await disk(lun)?.rescan(in: system) }

    /// Closes the block device, so that an administrator can remove it from the host. The next write opens it again.
    public func closeDevice(of lun: LogicalUnitNumber) { if let disk = disk(lun) { devices.release(disk) } }

    /// The list that REPORT LUNS gives (SPC-4 6.33).
    private func reportLUNs() -> SCSIReply {
        let luns = look()
        var data: [UInt8] = []
        withUnsafeBytes(of: UInt32(luns.count * 8).bigEndian) { data += $0 }
        data += [0, 0, 0, 0]
        for lun in luns { data += [UInt8(lun.rawValue >> 8), UInt8(lun.rawValue & 0xff), 0, 0, 0, 0, 0, 0] }
        return SCSIReply(status: .good, data: data)
    }

    /// Returns when nothing can land any more that was sent before, by any host.
    ///
    /// NVMe has no such reset. There PREEMPT ends what the victim has under way before it is answered, and Linux's own target carries out one command for
    /// reservations at a time (drivers/nvme/target/pr.c): so any other one is answered only when an earlier PREEMPT is complete, whose answer may have been
    /// lost.
    public func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) {
        let end = ContinuousClock.now + limit
        guard let disk = disk(lun) else {
            throw SCSITransportError(cause: .refused, outcome: .notSent, description: "This host has no block device for \(lun).")
        }
        if disk.speaksNVMe {
            // Nobody is registered without a key, so it is refused and changes nothing.
            _ = try await execute(.reserve(.release(key: .none, .writeExclusiveRegistrantsOnly)), on: lun, within: limit)
        } else {
            // While the array stands still a reset would hold up all disks behind the same adapters, and a read only itself.
            _ = try await execute(.read16(at: 0, blockCount: 1, blockByteCount: 512), on: lun, within: limit)
            try await Blocking.run("LOGICAL UNIT RESET of \(disk.device)", within: limit) { [system] () throws(SCSITransportError) in
                try UnitReset(disk, in: system, until: end).run()
            }
        }
        // The kernel sends again what the reset has ended of its own.
        try await awaitOwnChanges(of: lun, within: end - .now)
    }

    /// Returns when the kernel has answered all writes and changes of reservations that this process has begun before. It goes on with them when
    /// nobody waits any more, and while a disk has no path it holds them back.
    public func awaitOwnChanges(of lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) {
        let last = known.withLock(\.changeCount)
        let isDone = await poll(within: limit, every: .milliseconds(5)) {
            known.withLock { $0.changes[lun]?.allSatisfy { $0 > last } ?? true }
        }
        guard !isDone else { return }
        throw Task.isCancelled
            ? SCSITransportError(cause: .cancelled, outcome: .unknown, description: "Waiting for pending writes of this host was canceled.")
            : SCSITransportError(
                cause: .deadline, outcome: .unknown,
                description: "\(disk(lun)?.device ?? "\(lun)") does not respond to writes from this host.")
    }

    /// The paths of a disk that did not take this host's registration: they were down, or have come since.
    public func unregisteredPaths(of lun: LogicalUnitNumber) -> Set<String> {
        guard let disk = disk(lun), !disk.speaksNVMe else { return [] }
        return devices.unregisteredPaths(of: disk)
    }

    /// The last registration that this transport made at each disk, unless it has unregistered since.
    public var registrations: [LogicalUnitNumber: PathRegistration] { known.withLock(\.registrations).filter { $0.value.key != .none } }

    /// A transport that sends every command through one path.
    public func through(_ path: String) -> any SCSITransport { SinglePath(name: path, whole: self) }

    /// The paths of a SCSI disk below multipath. The NVMe driver has no devices for its paths.
    ///
    /// Each takes one command at a time, so that a dead path blocks only one thread.
    public func redundantPaths(to lun: LogicalUnitNumber) -> [any SCSITransport] {
        guard let disk = disk(lun), disk.paths.count > 1, !disk.speaksNVMe else { return [] }
        return disk.paths.map { SinglePath(name: $0, whole: self, carriesData: true) }
    }

    private struct SinglePath: SCSITransport {
        let name: String
        let whole: KernelTransport
        /// Whether reads and writes also bypass multipath.
        var carriesData = false

        func execute(
            _ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration
        ) async throws(SCSITransportError) -> SCSIReply {
            guard var disk = whole.disk(lun), disk.paths.contains(name) else {
                throw SCSITransportError(cause: .refused, outcome: .notSent, description: "\(name) is not a path of \(lun).")
            }
            disk.paths = [name]
            let work = DiskWork(disk: disk, command: command, limit: limit, devices: whole.devices)
            return try await Blocking.run("\(command.name) on \(name)", within: limit) { () throws(SCSITransportError) in
                guard carriesData else { return try work.reply() }
                guard whole.known.withLock({ $0.busyPaths.insert(name).inserted }) else {
                    throw SCSITransportError(
                        cause: .refused, outcome: .notSent, description: "\(name) has not completed an earlier command.")
                }
                defer { whole.known.withLock { _ = $0.busyPaths.remove(name) } }
                return try work.passThrough()
            }
        }

        func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) {
            try await whole.resetLogicalUnit(lun, within: limit)
        }
    }
}

/// Operation codes (SPC-4, SBC-3).
enum Operation {
    static let read16: UInt8 = 0x88
    static let write16: UInt8 = 0x8a
    static let synchronizeCache16: UInt8 = 0x91
    static let writeSame16: UInt8 = 0x93
    static let unmap: UInt8 = 0x42
    static let reserveIn: UInt8 = 0x5e
    static let reserveOut: UInt8 = 0x5f
    static let reportLUNs: UInt8 = 0xa0
    static let testUnitReady: UInt8 = 0x00
    static let inquiry: UInt8 = 0x12
    static let modeSense10: UInt8 = 0x5a
    static let readCapacity16: UInt8 = 0x9e
    static let changing: Set<UInt8> = [write16, writeSame16, unmap, reserveOut]
}
