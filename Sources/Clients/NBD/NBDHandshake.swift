/// What a client may open.
public struct NBDExport: Hashable, Sendable {
    public var name: String
    public var byteCount: UInt64
    /// Offsets and lengths of requests are multiples of it.
    public var blockByteCount: UInt32
    public var isReadOnly: Bool
    public init(name: String, byteCount: UInt64, blockByteCount: UInt32 = 512, isReadOnly: Bool = false) {
        self.name = name
        self.byteCount = byteCount
        self.blockByteCount = blockByteCount
        self.isReadOnly = isReadOnly
    }
}

/// What was agreed on when a client opened an export.
public struct NBDAgreement: Hashable, Sendable {
    public var export: NBDExport
    public var hasStructuredReplies: Bool
    /// The client may ask which parts hold data (`base:allocation`).
    public var hasBlockStatus: Bool
    public init(export: NBDExport, hasStructuredReplies: Bool, hasBlockStatus: Bool) {
        self.export = export
        self.hasStructuredReplies = hasStructuredReplies
        self.hasBlockStatus = hasBlockStatus
    }
}

/// The server's side of the fixed newstyle handshake. Pure: bytes in, bytes out.
public struct NBDHandshake: Sendable {
    public enum Outcome: Hashable, Sendable {
        case opened(NBDAgreement)
        /// The connection ends, once what is to be sent has been.
        case closed(String)
    }
    /// What the server says first.
    public static let greeting: [UInt8] = {
        var bytes = Array("NBDMAGICIHAVEOPT".utf8)
        bytes.append(number: serverFlags)
        return bytes
    }()
    /// The largest request. Larger ones would only hold memory.
    public static let largestRequest: UInt32 = 32 << 20
    public static let allocationContext: UInt32 = 1

    /// Fixed newstyle; no zeros after the answer to an old option.
    private static let serverFlags: UInt16 = 3
    private static let optionMagic: UInt64 = 0x4948_4156_454f_5054
    private static let replyMagic: UInt64 = 0x0003_e889_0455_65a9
    private static let largestOption = 64 << 10

    private enum Option: UInt32 {
        case exportName = 1
        case abort = 2
        case list = 3
        case info = 6
        case go = 7
        case structuredReply = 8
        case listMetaContext = 9
        case setMetaContext = 10
    }
    private enum Answer: UInt32 {
        case acknowledged = 1
        case server = 2
        case info = 3
        case metaContext = 4
        case unsupported = 0x8000_0001
        case invalid = 0x8000_0003
        case unknownExport = 0x8000_0006
    }

    private var clientFlags: UInt32?
    private var hasStructuredReplies = false
    /// The export that block status was asked for.
    private var statusOf: String?

    /// Whether the server offers the metadata context `base:allocation`. Without it, a client treats all blocks as data.
    public var offersBlockStatus = true

    public init() {}

    /// Takes one message, if all of it is there.
    ///
    /// - Parameters:
    ///   - input: What the client has sent and was not taken yet.
    ///   - exports: By name; with nil all that are there.
    /// - Returns: How many bytes it was, zero while more are needed; and what is to be sent.
    public mutating func take(
        _ input: UnsafeRawBufferPointer, exports: (String?) -> [NBDExport]
    ) -> (count: Int, output: [UInt8], outcome: Outcome?) {
        guard let flags = clientFlags else {
            guard input.count >= 4 else { return (0, [], nil) }
            let flags = UInt32(bigEndian: input.loadUnaligned(as: UInt32.self))
            clientFlags = flags
            return (4, [], flags & ~3 == 0 && flags & 1 == 1 ? nil : .closed("unknown client flags \(flags)"))
        }
        guard input.count >= 16 else { return (0, [], nil) }
        guard UInt64(bigEndian: input.loadUnaligned(as: UInt64.self)) == Self.optionMagic else {
            return (input.count, [], .closed("the client sent an invalid option"))
        }
        let number = UInt32(bigEndian: input.loadUnaligned(fromByteOffset: 8, as: UInt32.self))
        let length = Int(UInt32(bigEndian: input.loadUnaligned(fromByteOffset: 12, as: UInt32.self)))
        guard length <= Self.largestOption else { return (input.count, [], .closed("an option of \(length) bytes is too large")) }
        guard input.count >= 16 + length else { return (0, [], nil) }
        let (output, outcome) = answer(number, OptionData(UnsafeRawBufferPointer(rebasing: input[16..<16 + length])), flags, exports)
        return (16 + length, output, outcome)
    }

    private mutating func answer(
        _ number: UInt32, _ data: OptionData, _ clientFlags: UInt32, _ exports: (String?) -> [NBDExport]
    ) -> ([UInt8], Outcome?) {
        var data = data
        func reply(_ answer: Answer, _ content: [UInt8] = []) -> [UInt8] {
            var bytes = [UInt8]()
            bytes.append(number: Self.replyMagic)
            bytes.append(number: number)
            bytes.append(number: answer.rawValue)
            bytes.append(number: UInt32(content.count))
            return bytes + content
        }
        switch Option(rawValue: number) {
        case .exportName:
            // This option knows no error: the connection ends.
            guard let name = data.rest(), let export = exports(name).first else {
                return ([], .closed("the client requested an unknown export"))
            }
            var bytes = [UInt8]()
            bytes.append(number: export.byteCount)
            bytes.append(number: Self.transmissionFlags(of: export))
            if clientFlags & 2 == 0 { bytes += [UInt8](repeating: 0, count: 124) }
            return (bytes, .opened(agreement(export)))
        case .go, .info:
            guard let name = data.text(), data.number(UInt16.self) != nil else { return (reply(.invalid), nil) }
            guard let export = exports(name).first else {
                return (reply(.unknownExport, Array("There is no export \(name).".utf8)), nil)
            }
            var facts = [UInt8]()
            facts.append(number: 0 as UInt16)
            facts.append(number: export.byteCount)
            facts.append(number: Self.transmissionFlags(of: export))
            var sizes = [UInt8]()
            sizes.append(number: 3 as UInt16)
            sizes.append(number: export.blockByteCount)
            sizes.append(number: max(export.blockByteCount, 4_096))
            sizes.append(number: Self.largestRequest)
            let output = reply(.info, facts) + reply(.info, sizes) + reply(.acknowledged)
            return (output, number == Option.go.rawValue ? .opened(agreement(export)) : nil)
        case .list:
            let names = exports(nil).flatMap { export in
                var bytes = [UInt8]()
                bytes.append(number: UInt32(export.name.utf8.count))
                return reply(.server, bytes + Array(export.name.utf8))
            }
            return (names + reply(.acknowledged), nil)
        case .structuredReply:
            hasStructuredReplies = true
            return (reply(.acknowledged), nil)
        case .listMetaContext, .setMetaContext:
            guard hasStructuredReplies, let name = data.text(), let count = data.number(UInt32.self) else { return (reply(.invalid), nil) }
            var queries: [String] = []
            while queries.count < count, let query = data.text() { queries.append(query) }
            guard queries.count == count else { return (reply(.invalid), nil) }
            let isList = number == Option.listMetaContext.rawValue
            let isQueried = queries.contains("base:allocation") || isList && (queries.isEmpty || queries.contains("base:"))
            let isWanted = offersBlockStatus && isQueried
            if !isList { statusOf = isWanted ? name : nil }
            var context = [UInt8]()
            context.append(number: Self.allocationContext)
            context += Array("base:allocation".utf8)
            return ((isWanted ? reply(.metaContext, context) : []) + reply(.acknowledged), nil)
        case .abort: return (reply(.acknowledged), .closed("the client aborted the handshake"))
        case nil: return (reply(.unsupported), nil)
        }
    }

    /// Flush, FUA, trim, zeros, and several connections that see each other's flushes; has flags at all.
    private static func transmissionFlags(of export: NBDExport) -> UInt16 { 1 | (export.isReadOnly ? 2 : 0) | 4 | 8 | 32 | 64 | 256 }

    private func agreement(_ export: NBDExport) -> NBDAgreement {
        NBDAgreement(export: export, hasStructuredReplies: hasStructuredReplies, hasBlockStatus: statusOf == export.name)
    }
}

/// The data of an option, read from its beginning.
private struct OptionData {
    private var bytes: Slice<UnsafeRawBufferPointer>
    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes[...] }

    mutating func number<Number: FixedWidthInteger>(_ type: Number.Type) -> Number? {
        let count = MemoryLayout<Number>.size
        guard bytes.count >= count else { return nil }
        defer { bytes = bytes.dropFirst(count) }
        return bytes.prefix(count).reduce(0) { $0 << 8 | Number($1) }
    }
    /// With its length before it.
    mutating func text() -> String? {
        guard let count = number(UInt32.self), bytes.count >= Int(count) else { return nil }
        defer { bytes = bytes.dropFirst(Int(count)) }
        return String(validating: bytes.prefix(Int(count)), as: UTF8.self)
    }
    mutating func rest() -> String? { String(validating: bytes, as: UTF8.self) }
}
