import ClusterModel
import Foundation
import QEMU
import Watchdog

/// The files through which `apusd`, `apus-heartbeat` and `apus-watchdog` communicate: `RUNTIME/heartbeat`. A reboot clears them.
public struct HeartbeatDirectory: Hashable, Sendable {
    /// The node's runtime directory.
    public let runtime: String

    /// Does not create the directory.
    public init(runtime: String) { self.runtime = runtime }

    private var path: String { runtime + "/heartbeat" }
    /// The log of `apus-heartbeat`.
    public var log: String { path + "/apus-heartbeat.log" }
    /// Identifies the running `apus-heartbeat`.
    public var processRecord: String { path + "/pid" }
    /// Until when guests may run without quorum. Written by `apus-heartbeat`.
    public var guestLease: LeaseFile { LeaseFile(path: path + "/guest-lease") }
    /// Until when the watchdog may be fed without quorum. Written by `apus-heartbeat`.
    public var watchdogLease: LeaseFile { LeaseFile(path: path + "/watchdog-lease") }
    /// Until when `apusd` can be relied on to pause guests itself. Written by `apusd`.
    public var serviceLease: LeaseFile { LeaseFile(path: path + "/service-lease") }

    /// Whether a volume has accepted no heartbeat for a second.
    public func isStalled(_ assignment: HeartbeatAssignment) -> Bool {
        guestLease.end.map { $0 - BootClock.now < HeartbeatTiming.lease(for: assignment.timeout) - .seconds(1) } ?? false
    }

    // MARK: Assignment

    private var assignmentFile: String { path + "/assignment.json" }

    /// Whether the node writes a heartbeat. The lease files outlive the assignment.
    public var hasAssignment: Bool { FileManager.default.fileExists(atPath: assignmentFile) }

    /// The current assignment; nil if the node writes no heartbeat.
    public func assignment() throws -> HeartbeatAssignment? {
        guard hasAssignment else { return nil }
        return try JSONDecoder().decode(HeartbeatAssignment.self, from: Data(contentsOf: URL(filePath: assignmentFile)))
    }

    /// Replaces the assignment atomically. Without one, `apus-heartbeat` exits.
    public func assign(_ assignment: HeartbeatAssignment?) throws {
        guard let assignment else { return try remove(assignmentFile) }
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        try JSONEncoder().encode(assignment).write(to: URL(filePath: assignmentFile), options: .atomic)
    }

    // MARK: Guests

    private var suspendedMarker: String { path + "/suspended" }

    /// The QEMU processes of this node.
    var guests: some Sequence<MachineProcess> {
        // The directory is missing until the first VM starts.
        let names = (try? FileManager.default.contentsOfDirectory(atPath: runtime + "/machines")) ?? []
        return names.lazy.compactMap { [runtime] in MachineProcess.adopt(folder: MachineFolder(path: runtime + "/machines/" + $0)) }
    }

    /// Whether `apus-heartbeat` has suspended the guests.
    public var areGuestsSuspended: Bool { FileManager.default.fileExists(atPath: suspendedMarker) }

    /// Stops all QEMU processes with SIGSTOP, even if that cannot be recorded.
    func suspendGuests() throws {
        defer { for guest in guests { guest.setSuspended(true) } }
        try Data().write(to: URL(filePath: suspendedMarker))
    }

    /// Continues all QEMU processes. None of their VMs may belong to another node.
    public func resumeGuests() throws {
        for guest in guests { guest.setSuspended(false) }
        try remove(suspendedMarker)
    }

    private func remove(_ file: String) throws {
        guard unlink(file) == 0 || errno == ENOENT else { throw POSIXError(POSIXErrorCode(rawValue: errno) ?? .EIO) }
    }
}
