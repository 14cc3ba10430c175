import Executors
import Foundation

/// An error that the kernel returned for a netlink request.
public struct NetfilterError: Error, Hashable, CustomStringConvertible {
    /// The `errno` value.
    public let code: Int32

    /// Whether the table, chain, set or element does not exist.
    public var isMissing: Bool { code == ENOENT }
    public var description: String {
        code == ENFILE ? "The connection table is full." : "The kernel rejected a packet filter request: \(systemMessage(code))."
    }
}

/// A blocking netlink(7) socket in the network namespace of the thread that opens it.
struct NetlinkSocket: ~Copyable {
    /// The protocol numbers of linux/netlink.h.
    enum Family: Int32 {
        case route = 0
        case netfilter = 12
    }

    /// The message flags of linux/netlink.h.
    enum Flag {
        static let request: UInt16 = 0x1
        static let acknowledge: UInt16 = 0x4
        static let dump: UInt16 = 0x300
        static let create: UInt16 = 0x400
    }

    private static let headerLength = 16
    private static let (errorType, doneType): (UInt16, UInt16) = (2, 3)

    private let descriptor: Int32
    /// The kernel sends at most 32 KiB at once.
    private var buffer = [UInt8](repeating: 0, count: 32 << 10)

    init(_ family: Family) throws(NetfilterError) {
        let descriptor = socket(AF_NETLINK, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), family.rawValue)
        guard descriptor >= 0 else { throw NetfilterError(code: errno) }
        var timeout = timeval(tv_sec: 10, tv_usec: 0)
        guard setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size)) == 0 else {
            let code = errno
            close(descriptor)
            throw NetfilterError(code: code)
        }
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// Encodes a request. The length of the body must be a multiple of 4.
    static func message(_ type: UInt16, flags: UInt16, _ body: [UInt8]) -> [UInt8] {
        let header = UInt32(headerLength + body.count).bytes + type.bytes + (Flag.request | flags).bytes
        return header + [UInt8](repeating: 0, count: 8) + body
    }

    /// Sends requests of which exactly one is a dump or asks for an acknowledgment, and returns the bodies of the replies.
    ///
    /// Discard the socket after an error, because further replies can be queued.
    mutating func exchange(_ requests: [UInt8]) throws(NetfilterError) -> [[UInt8]] {
        guard send(descriptor, requests, requests.count, 0) == requests.count else { throw NetfilterError(code: errno) }
        var replies: [[UInt8]] = []
        while true {
            let count = recv(descriptor, &buffer, 32 << 10, 0)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw NetfilterError(code: errno == EAGAIN ? ETIMEDOUT : errno) }
            var rest = buffer[..<count]
            while let length = rest.load(UInt32.self).map(Int.init), let type = rest.load(UInt16.self, at: 4) {
                guard length >= Self.headerLength else { throw NetfilterError(code: EBADMSG) }
                let body = rest.prefix(length).dropFirst(Self.headerLength)
                if type == Self.errorType || type == Self.doneType {
                    if let status = body.load(Int32.self), status < 0 { throw NetfilterError(code: -status) }
                    return replies
                }
                replies.append(Array(body))
                rest = rest.dropFirst((length + 3) & ~3)
            }
        }
    }
}

/// A type-length-value attribute of a netlink message.
enum NetlinkAttribute {
    static func encode(_ type: UInt16, _ value: [UInt8]) -> [UInt8] {
        var bytes = UInt16(4 + value.count).bytes + type.bytes
        bytes += value
        bytes += repeatElement(0, count: -value.count & 3)
        return bytes
    }
    static func encode(_ type: UInt16, _ text: String) -> [UInt8] { encode(type, Array(text.utf8) + [0]) }
    static func nest(_ type: UInt16, _ attributes: [UInt8]) -> [UInt8] { encode(type | 0x8000, attributes) }
}

extension ArraySlice<UInt8> {
    /// The values of the netlink attributes of a type.
    func attributes(_ type: UInt16) -> [ArraySlice<UInt8>] {
        var (rest, values) = (self, [ArraySlice<UInt8>]())
        while let length = rest.load(UInt16.self).map(Int.init), length >= 4, length <= rest.count {
            if rest.load(UInt16.self, at: 2).map({ $0 & 0x3fff }) == type {
                values.append(rest[(rest.startIndex + 4)..<(rest.startIndex + length)])
            }
            rest = rest[Swift.min(rest.startIndex + ((length + 3) & ~3), rest.endIndex)...]
        }
        return values
    }

    func attribute(_ type: UInt16) -> ArraySlice<UInt8>? { attributes(type).first }

    /// Reads an integer in host byte order; nil if the slice is too short.
    func load<Value: FixedWidthInteger & BitwiseCopyable>(_ type: Value.Type, at offset: Int = 0) -> Value? {
        guard offset + MemoryLayout<Value>.size <= count else { return nil }
        return withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset, as: type) }
    }
}

extension FixedWidthInteger where Self: BitwiseCopyable {
    /// The bytes in host order.
    var bytes: [UInt8] { withUnsafeBytes(of: self, Array.init) }
}
