import Foundation

/// An IP address with the length of its network's prefix; an address alone is a network of its own.
public struct IPNetwork: Hashable, Sendable, WrittenAsText {
    /// 4 or 16, in network order.
    public let bytes: [UInt8]
    public let length: Int

    public init?(bytes: [UInt8], length: Int) {
        guard bytes.count == 4 || bytes.count == 16, (0...bytes.count * 8).contains(length) else { return nil }
        self.bytes = bytes
        self.length = length
    }

    /// - Parameter text: `10.0.1.11/24`, `fd00::1/64`, or an address alone.
    public init?(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard let first = parts.first, let bytes = Self.parse(String(first)) else { return nil }
        guard parts.count == 2 else {
            self.init(bytes: bytes, length: bytes.count * 8)
            return
        }
        guard let length = Int(parts[1]) else { return nil }
        self.init(bytes: bytes, length: length)
    }

    public static var mistake: String { "is not a valid IP address or network. Examples: 192.0.2.10, 2001:db8::10, 192.0.2.0/24." }

    private static func parse(_ text: String) -> [UInt8]? {
        guard text.utf8.count <= 64, !text.utf8.contains(0) else { return nil }
        var four = in_addr()
        if inet_pton(AF_INET, text, &four) == 1 { return withUnsafeBytes(of: &four) { Array($0) } }
        var sixteen = in6_addr()
        if inet_pton(AF_INET6, text, &sixteen) == 1 { return withUnsafeBytes(of: &sixteen) { Array($0) } }
        return nil
    }

    public var isSix: Bool { bytes.count == 16 }
    public var description: String { length == bytes.count * 8 ? addressText : "\(addressText)/\(length)" }

    public var addressText: String {
        var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        guard inet_ntop(isSix ? AF_INET6 : AF_INET, bytes, &text, socklen_t(text.count)) != nil else { return "?" }
        return String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }

    /// The lowest and the highest address of the network.
    public var bounds: (first: [UInt8], last: [UInt8]) {
        var (first, last) = (bytes, bytes)
        for index in bytes.indices {
            let bits = min(max(length - index * 8, 0), 8)
            let own = bits == 0 ? 0 : UInt8(truncatingIfNeeded: 0xFF << (8 - bits))
            first[index] &= own
            last[index] |= ~own
        }
        return (first, last)
    }

    /// `10.0.1.0/24`.
    public var networkText: String { "\(IPNetwork(bytes: bounds.first, length: length)?.addressText ?? "?")/\(length)" }

    /// Whether all addresses of another one are in this one.
    public func contains(_ other: IPNetwork) -> Bool {
        other.bytes.count == bytes.count && other.length >= length
            && IPNetwork(bytes: other.bytes, length: length)?.bounds.first == bounds.first
    }
}

extension IPNetwork {
    /// Returns a later address of the same network; nil if the network ends before it.
    public func address(after offset: Int) -> IPNetwork? {
        var (sum, carry) = (bytes, offset)
        for index in sum.indices.reversed() {
            carry += Int(sum[index])
            sum[index] = UInt8(truncatingIfNeeded: carry)
            carry >>= 8
        }
        guard carry == 0, let next = IPNetwork(bytes: sum, length: length), contains(next) else { return nil }
        return next
    }
}
