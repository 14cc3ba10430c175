public import ClusterModel
import Foundation
import Glibc
public import QMP

/// A network that is QEMU's alone: its guest gets an address by DHCP, and reaches neither the host nor anything else (`-netdev user,restrict=on`).
///
/// The host can knock at the guest's ports, by way of its own loopback.
public struct IsolatedNetwork: Hashable, Sendable {
    private let guest: [UInt8]

    /// - Parameter guest: The IPv4 address that the first adapter has, whatever DHCP says; nil where it takes what it gets.
    public init(guest: IPNetwork?) { self.guest = guest.flatMap { $0.isSix ? nil : $0.bytes } ?? [10, 0, 2, 15] }

    private func address(ending last: UInt8) -> String { (guest.prefix(3) + [last]).map(String.init).joined(separator: ".") }

    func options(isFirst: Bool) -> OptionValue {
        let closed: OptionValue = ["type": "user", "restrict": true]
        guard isFirst else { return closed.adding("net", "10.0.3.0/24") }
        // Its nearest neighbours, which are in its own network however small that is.
        let near = [1, 2, 3].map { guest[3] ^ $0 }.filter { $0 != 0 && $0 != 255 }
        let members = [("net", address(ending: 0) + "/24"), ("host", address(ending: near[0])), ("dns", address(ending: near[1]))]
        return members.reduce(closed) { $0.adding($1.0, .text($1.1)) }.adding("dhcpstart", .text(address(ending: guest[3])))
    }

    /// Has QEMU pass on what comes to a port of the host's loopback.
    ///
    /// - Parameter adapter: The first one, as ``MachineDevice/id`` calls it.
    public func lead(_ door: Int, to port: Int, of adapter: String, _ monitor: QMPClient) async throws {
        let (network, rule) = (
            MachineDevice.networkID(of: adapter) ?? adapter, "tcp:127.0.0.1:\(door)-\(address(ending: guest[3])):\(port)"
        )
        let words = try await monitor.execute(.humanMonitorCommand("hostfwd_add \(network) \(rule)"))
        guard words.isEmpty else { throw Refusal(description: "QEMU cannot forward connections to port \(port) of the guest: \(words)") }
    }

    private struct Refusal: Error, CustomStringConvertible { var description: String }

    /// Connects to the guest's ports, and gives it a second.
    ///
    /// QEMU takes each connection at once, whatever the guest says; so it is asked which ones the guest has taken, too.
    ///
    /// - Parameter doors: Ports of the host's loopback, by those of the guest that they lead to.
    /// - Returns: The lowest that answers.
    public func knock(at doors: [Int: Int], _ monitor: QMPClient) async throws -> Int? {
        let sockets = doors.values.map(Self.connect).filter { $0 >= 0 }
        defer { for socket in sockets { close(socket) } }
        try await Task.sleep(for: .seconds(1))
        // Protocol[State] FD Source-Address Port Destination-Address Port RecvQ SendQ
        return try await monitor.execute(.humanMonitorCommand("info usernet")).split(whereSeparator: \.isNewline).compactMap { line in
            let words = line.split(separator: " ")
            guard words.count > 5, words[0] == "TCP[ESTABLISHED]" else { return nil }
            return [words[3], words[5]].compactMap { Int($0) }.first { doors[$0] != nil }
        }.min()
    }

    /// Does not wait.
    ///
    /// - Returns: A socket, or -1.
    private static func connect(to door: Int) -> Int32 {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0)
        var address = sockaddr_in()
        (address.sin_family, address.sin_port) = (sa_family_t(AF_INET), UInt16(clamping: door).bigEndian)
        address.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
        // One that fails is not among those that the guest has taken.
        _ = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                Glibc.connect(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
        return descriptor
    }
}
