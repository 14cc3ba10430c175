import ClusterModel
import Foundation
import Synchronization

/// The IP addresses of this host and of its gateways, which guarded guests must not use.
package final class HostAddresses: Sendable {
    private static let lifetime = Duration.seconds(10)

    private let cache = Mutex<(addresses: [IPNetwork], expiry: ContinuousClock.Instant)?>(nil)

    /// The addresses in a stable order. They are at most ten seconds old.
    package var current: [IPNetwork] {
        cache.withLock { cache in
            if let cache, cache.expiry > .now { return cache.addresses }
            // A host without IPv6 has no such file.
            let routes = ["route", "ipv6_route"].map { (try? HostFacts.text(of: "/proc/net/\($0)")) ?? "" }
            guard let own = Self.interfaceAddresses() else { return cache?.addresses ?? [] }
            let addresses = Set(own + Self.gateways(ipv4: routes[0], ipv6: routes[1])).sorted { $0.description < $1.description }
            cache = (addresses, .now + Self.lifetime)
            return addresses
        }
    }

    /// The next hops in the routing tables, in the formats of `/proc/net/route` and `/proc/net/ipv6_route`.
    package static func gateways(ipv4: String, ipv6: String) -> [IPNetwork] {
        func column(_ index: Int, of table: String, byteCount: Int) -> [[UInt8]] {
            table.split(separator: "\n").compactMap { line in
                let digits = Array(line.split(whereSeparator: \.isWhitespace).dropFirst(index).first ?? "")
                guard digits.count == byteCount * 2 else { return nil }
                let bytes = stride(from: 0, to: digits.count, by: 2).compactMap { UInt8(String(digits[$0...$0 + 1]), radix: 16) }
                return bytes.count == byteCount && bytes.contains { $0 != 0 } ? bytes : nil
            }
        }
        // The kernel prints an IPv4 address as a little-endian number.
        let all = column(2, of: ipv4, byteCount: 4).map { Array($0.reversed()) } + column(4, of: ipv6, byteCount: 16)
        return all.compactMap { IPNetwork(bytes: $0, length: $0.count * 8) }
    }

    /// nil if the kernel does not respond.
    private static func interfaceAddresses() -> [IPNetwork]? {
        var list: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&list) == 0 else { return nil }
        defer { freeifaddrs(list) }
        guard let list else { return [] }
        return sequence(first: list) { $0.pointee.ifa_next }.compactMap { entry in
            guard let address = entry.pointee.ifa_addr else { return nil }
            // The positions of `sin_addr` and `sin6_addr`.
            let fields: [Int32: (offset: Int, count: Int)] = [AF_INET: (4, 4), AF_INET6: (8, 16)]
            guard let field = fields[Int32(address.pointee.sa_family)] else { return nil }
            let bytes = [UInt8](UnsafeRawBufferPointer(start: UnsafeRawPointer(address) + field.offset, count: field.count))
            return IPNetwork(bytes: bytes, length: field.count * 8)
        }
    }
}
