import Foundation

/// A session of the kernel's iSCSI initiator, as sysfs shows it.
public struct KernelISCSISession: Sendable {
    /// `ADDRESS:PORT`, with an IPv6 address in brackets.
    public let portal: String
    /// The iSCSI name of the target.
    public let target: String
    /// The iSCSI name of this host.
    public let initiator: String
    /// The initiator session ID (ISID). sysfs does not show it, but open-iscsi appends the session's number to a fixed OUI.
    public let sessionID: UInt64
    private let attributes: String

    /// Reads the CHAP credentials, which requires root. Returns nil if the session has none.
    public func credentials() -> (user: String, secret: String)? {
        let folder = Folder(attributes)
        guard let user = folder.text("username"), let secret = folder.text("password"), !["", "(null)"].contains(user) else { return nil }
        return (user, secret)
    }

    /// The sessions that lead to these disks, without duplicates. Paths over other transports have none.
    ///
    /// - Parameter system: The mount point of sysfs.
    public static func all(to disks: [KernelDisk], in system: String = "/sys") -> [KernelISCSISession] {
        let numbers = disks.flatMap(\.paths).compactMap { path in
            let link = system + "/block/" + path.dropFirst("/dev/".count)
            // A path can disappear at any time.
            let parts = (try? FileManager.default.destinationOfSymbolicLink(atPath: link))?.split(separator: "/")
            return parts?.first { $0.hasPrefix("session") }.flatMap { UInt64($0.dropFirst("session".count)) }
        }
        return Set(numbers).sorted().compactMap { KernelISCSISession(number: $0, in: system) }
    }

    private init?(number: UInt64, in system: String) {
        let session = Folder(system + "/class/iscsi_session/session\(number)")
        let connection = Folder(system + "/class/iscsi_connection/connection\(number):0")
        guard let target = session.text("targetname"), let initiator = session.text("initiatorname"),
            let address = connection.text("persistent_address"), let port = connection.text("persistent_port")
        else { return nil }
        portal = address.contains(":") ? "[\(address)]:\(port)" : "\(address):\(port)"
        self.target = target
        self.initiator = initiator
        sessionID = 0x00_023d << 24 | number & 0xff_ffff
        attributes = session.path
    }
}
