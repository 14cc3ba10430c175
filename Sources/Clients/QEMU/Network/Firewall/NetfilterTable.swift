import Foundation
import Synchronization

/// An element of an nftables set.
public struct SetElement: Hashable, Sendable {
    /// The key in network byte order. Each field of a concatenation is padded to a multiple of 4 bytes.
    public var key: [UInt8]
    /// The remaining lifetime; nil in a set without timeouts.
    public var expiresIn: Duration?

    /// Describes an element.
    public init(key: [UInt8], expiresIn: Duration?) { (self.key, self.expiresIn) = (key, expiresIn) }
}

/// Reads and writes an nftables table of the `netdev` family through netlink.
///
/// `nft` needs seconds for a set with many elements. All calls block, and use the network namespace of the thread that makes the first.
/// The socket stays open until the object is released, because closing it after a transaction waits for an RCU grace period.
public final class NetfilterTable: Sendable {
    /// A rule that has a comment.
    public struct Rule: Hashable, Sendable {
        /// The rule's comment.
        public var comment: String
        /// The values of its counter; nil if it has none.
        public var packets, bytes: UInt64?
    }

    // The numbers of linux/netfilter/nf_tables.h and nfnetlink.h.
    private enum Message: UInt16 {
        case getTable = 0xa01
        case deleteTable = 0xa02
        case getRule = 0xa07
        case newElement = 0xa0c
        case getElement = 0xa0d
        case deleteElement = 0xa0e
    }
    private typealias Attribute = NetlinkAttribute
    private typealias Flag = NetlinkSocket.Flag
    private static let netdevFamily: [UInt8] = [5, 0, 0, 0]
    private static let batchBegin = NetlinkSocket.message(0x10, flags: 0, [0, 0, 0, 10])
    private static let batchEnd = NetlinkSocket.message(0x11, flags: 0, [0, 0, 0, 10])
    /// An attribute holds at most 64 KiB.
    private static let elementsPerTransaction = 500

    /// The name of the table.
    public let name: String
    private let socket = Mutex<NetlinkSocket?>(nil)

    /// Refers to a table, which need not exist.
    public init(name: String) { self.name = name }

    /// Returns the names of all tables of the family.
    static func names() throws(NetfilterError) -> Set<String> {
        var socket = try NetlinkSocket(.netfilter)
        let replies = try socket.exchange(NetlinkSocket.message(Message.getTable.rawValue, flags: Flag.dump, netdevFamily))
        return Set(
            replies.compactMap { $0.dropFirst(netdevFamily.count).attribute(1) }.map { String(decoding: $0.dropLast(), as: UTF8.self) })
    }

    /// Whether the table exists. A kernel without nftables has none.
    public func exists() throws(NetfilterError) -> Bool {
        do { return try !exchange(request(.getTable, flags: Flag.acknowledge, [])).isEmpty } catch {
            if error.isMissing || [EPROTONOSUPPORT, EINVAL].contains(error.code) { return false }
            throw error
        }
    }

    /// Deletes the table with its content.
    public func delete() throws(NetfilterError) {
        _ = try exchange(Self.batchBegin + request(.deleteTable, flags: Flag.acknowledge, []) + Self.batchEnd)
    }

    /// Returns all elements of a set.
    public func elements(of set: String) throws(NetfilterError) -> [SetElement] {
        let dump = request(.getElement, flags: Flag.dump, set: set)
        let replies = try exchange(dump)
        let elements = replies.flatMap(Self.elements)
        guard replies.count > 2 else { return elements }
        // The kernel continues a dump at a position, so it skips elements when it removes expired ones between two messages.
        let second = try exchange(dump).flatMap(Self.elements)
        let keys = Set(second.map(\.key))
        return second + elements.filter { !keys.contains($0.key) }
    }

    /// Returns the element with a key; nil if it does not exist.
    public func element(_ key: [UInt8], of set: String) throws(NetfilterError) -> SetElement? {
        let list = Self.list([SetElement(key: key, expiresIn: nil)])
        do { return try exchange(request(.getElement, flags: Flag.acknowledge, set: set, list)).flatMap(Self.elements).first } catch {
            if error.isMissing { return nil }
            throw error
        }
    }

    /// Adds elements to a set, and replaces the timeouts of those that exist. No packet sees an existing element disappear.
    public func add(_ elements: [SetElement], to set: String) throws(NetfilterError) {
        for start in stride(from: 0, to: elements.count, by: Self.elementsPerTransaction) {
            // A transaction cannot delete a key twice. The last one wins.
            var keys = Set<[UInt8]>()
            let unique = elements[start...].prefix(Self.elementsPerTransaction).reversed().filter { keys.insert($0.key).inserted }
            let list = Self.list(unique)
            // Before Linux 6.12, adding an existing element keeps its timeout. Deleting a missing element is an error.
            let steps = [
                Self.batchBegin, request(.newElement, flags: Flag.create, set: set, list),
                request(.deleteElement, flags: 0, set: set, list),
                request(.newElement, flags: Flag.create | Flag.acknowledge, set: set, list), Self.batchEnd,
            ]
            _ = try exchange(steps.reduce(into: []) { $0 += $1 })
        }
    }

    /// Returns the rules that have a comment, in one chain or in all. A missing table or chain has none.
    public func rules(in chain: String? = nil) throws(NetfilterError) -> [Rule] {
        try exchange(request(.getRule, flags: Flag.dump, chain.map { Attribute.encode(2, $0) } ?? [])).compactMap { reply in
            let rule = reply.dropFirst(Self.netdevFamily.count)
            // NFTA_RULE_USERDATA begins with the comment's type 0 and its length.
            guard let data = rule.attribute(7), data.first == 0 else { return nil }
            // NFTA_RULE_EXPRESSIONS is a list of names with data.
            let counter = rule.attribute(4)?.attributes(1).first { $0.attribute(1)?.elementsEqual("counter\0".utf8) == true }?.attribute(2)
            return Rule(
                comment: String(decoding: data.dropFirst(2).prefix { $0 != 0 }, as: UTF8.self),
                packets: counter?.attribute(2)?.load(UInt64.self)?.bigEndian, bytes: counter?.attribute(1)?.load(UInt64.self)?.bigEndian)
        }
    }

    private func request(_ message: Message, flags: UInt16, set: String, _ list: [UInt8] = []) -> [UInt8] {
        request(message, flags: flags, Attribute.encode(2, set) + list)
    }

    private func request(_ message: Message, flags: UInt16, _ attributes: [UInt8]) -> [UInt8] {
        NetlinkSocket.message(message.rawValue, flags: flags, Self.netdevFamily + Attribute.encode(1, name) + attributes)
    }

    /// Encodes NFTA_SET_ELEM_LIST_ELEMENTS, with NFTA_SET_ELEM_KEY and NFTA_SET_ELEM_TIMEOUT.
    private static func list(_ elements: [SetElement]) -> [UInt8] {
        var list: [UInt8] = []
        for element in elements {
            let timeout = element.expiresIn.map { Attribute.encode(4, UInt64(max($0 / .milliseconds(1), 1)).bigEndian.bytes) }
            list += Attribute.nest(1, Attribute.nest(1, Attribute.encode(1, element.key)) + (timeout ?? []))
        }
        return Attribute.nest(3, list)
    }

    /// Decodes NFTA_SET_ELEM_LIST_ELEMENTS, with NFTA_SET_ELEM_KEY and NFTA_SET_ELEM_EXPIRATION.
    private static func elements(in reply: [UInt8]) -> [SetElement] {
        (reply.dropFirst(netdevFamily.count).attribute(3)?.attributes(1) ?? []).compactMap { element in
            guard let key = element.attribute(1)?.attribute(1) else { return nil }
            return SetElement(key: Array(key), expiresIn: element.attribute(5)?.load(UInt64.self).map { .milliseconds($0.bigEndian) })
        }
    }

    private func exchange(_ requests: [UInt8]) throws(NetfilterError) -> [[UInt8]] {
        try socket.withLock { (socket) throws(NetfilterError) in
            var open: NetlinkSocket
            if let existing = socket.take() { open = existing } else { open = try NetlinkSocket(.netfilter) }
            let replies = try open.exchange(requests)
            socket = consume open
            return replies
        }
    }
}
