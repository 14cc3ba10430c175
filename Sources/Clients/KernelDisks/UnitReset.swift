import CBlockDevice
import Executors
import Foundation
import SCSI

/// LOGICAL UNIT RESET of a disk that the kernel has; blocks until the array has answered, or nobody waits any more.
///
/// Device-mapper passes no reset on, so the paths are asked themselves, one after the other: Linux's own target had resets that met each other answer
/// too early (drivers/target/target_core_tmr.c before 6.4). One would do, since the reset is one of the logical unit and not of a nexus (SAM-5 7.4); but each
/// path leads to a part of the array that may hold commands of its own, so all that work have to confirm it.
struct UnitReset: Sendable {
    let disk: KernelDisk
    let end: ContinuousClock.Instant
    /// Whether the kernel sends anything to the array through a path.
    var isOpen: @Sendable (_ path: String) -> Bool
    /// - Returns: 0 when the array has answered, else `-errno`.
    var reset: @Sendable (_ path: String) -> Int32 = { path in
        // Without waiting for an adapter that is recovering.
        let descriptor = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { return -errno }
        defer { close(descriptor) }
        return cblock_reset_unit(descriptor)
    }

    /// - Parameter system: As of ``KernelDisk/all(in:)``.
    init(_ disk: KernelDisk, in system: String, until end: ContinuousClock.Instant) {
        self.disk = disk
        self.end = end
        // Others are blocked while a connection is restored, or offline (drivers/scsi/scsi_sysfs.c).
        isOpen = { path in Folder(system + "/block").text("\(path.dropFirst("/dev/".count))/device/state") == "running" }
    }

    func run() throws(SCSITransportError) {
        let confirmed = try pollBlocking(until: end, every: .milliseconds(50)) { () throws(SCSITransportError) -> String? in
            var confirmed: String?
            for path in disk.paths where isOpen(path) { if try confirm(path) { confirmed = path } }
            return confirmed
        }
        guard confirmed != nil else { throw failure("none of its paths works") }
    }

    /// - Returns: False when the path has failed: then the others have to do.
    private func confirm(_ path: String) throws(SCSITransportError) -> Bool {
        while true {
            let began = ContinuousClock.now
            let result = reset(path)
            // Some drivers call it a success when the device has gone.
            guard isOpen(path) else { return false }
            if result == 0 { return true }
            // An adapter sends one reset at a time, of whichever disk. One that hangs holds up all disks behind it: they get as long without.
            let now = ContinuousClock.now
            let pause = max(now - began, .milliseconds(50))
            guard now + pause < end else {
                throw failure("\(path) accepts commands but rejects the reset: \(String(cString: strerror(-result)))")
            }
            usleep(UInt32(clamping: Int(pause / .microseconds(1))))
        }
    }

    private func failure(_ reason: String) -> SCSITransportError {
        SCSITransportError(
            cause: .refused, outcome: .unknown, description: "LOGICAL UNIT RESET of \(disk.device) is not confirmed: \(reason).")
    }
}
