import Executors
import Foundation
import Logging
import NIOCore
import ServiceLifecycle

/// The addresses of this host.
enum HostAddress {
    /// Returns when the host has an address. Networks may come up after the node service; and a wrong one in node.yaml is said once, not at
    /// every restart, while whoever is root here is still answered.
    ///
    /// - Throws: `CancellationError`, also when the service is to stop.
    static func wait(for address: String, _ logger: Logger) async throws {
        guard !isPresent(address) else { return }
        logger.error(
            """
            This host does not have the address \(address), so other nodes cannot reach it. Correct the address in node.yaml and \
            restart apusd, or assign the address to the host. apusd waits for the address.
            """, metadata: ["addresses": "\(all.joined(separator: " "))"])
        try await awaitPresence(of: address)
        logger.notice("the configured address is now available on this host", metadata: ["address": "\(address)"])
    }

    /// Waits without logging.
    static func awaitPresence(of address: String) async throws {
        try await cancelWhenGracefulShutdown {
            guard await poll(within: nil, every: .seconds(1), until: { isPresent(address) }) else { throw CancellationError() }
        }
    }

    /// Asks the kernel by binding to it, which also counts what no interface lists, such as 127.0.0.2. What is no address is left to the
    /// listener to complain about.
    static func isPresent(_ text: String) -> Bool {
        var hints = addrinfo()
        hints.ai_flags = AI_NUMERICHOST
        hints.ai_socktype = Int32(SOCK_DGRAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(text, nil, &hints, &list) == 0, let found = list else { return true }
        defer { freeaddrinfo(found) }
        let probe = socket(found.pointee.ai_family, found.pointee.ai_socktype | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard probe >= 0 else { return true }
        defer { close(probe) }
        return bind(probe, found.pointee.ai_addr, found.pointee.ai_addrlen) == 0 || errno != EADDRNOTAVAIL
    }

    /// Those that other hosts can reach, for whoever looks for the right one.
    private static var all: [String] {
        let found = ((try? System.enumerateDevices()) ?? []).compactMap { $0.address?.ipAddress }
        return found.filter { !$0.hasPrefix("127.") && $0 != "::1" && !$0.hasPrefix("fe80") }
    }
}
