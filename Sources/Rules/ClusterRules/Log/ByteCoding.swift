import ClusterModel

/// Why bytes from another node, or from the witness, were not understood. Nothing of them was used.
public enum CodingError: Error, Hashable, Sendable, CustomStringConvertible {
    case truncated(at: Int)
    case version(UInt8)
    case unknownKind(UInt8)
    case outOfRange(String)
    case trailingBytes(Int)

    public var description: String {
        switch self {
        case .truncated(let offset): "The data is truncated at byte \(offset)."
        case .version(let version): "Format version \(version) is not supported. Update all nodes to the same version of Apus."
        case .unknownKind(let kind): "Message type \(kind) is not supported. Update all nodes to the same version of Apus."
        case .outOfRange(let what): "The data contains an invalid value: \(what)."
        case .trailingBytes(let count): "The data has \(counted(count, "unexpected trailing byte"))."
        }
    }
}

/// A value as other nodes and the witness read it: its fields in order, numbers big endian.
package protocol ByteCoded {
    func write(to writer: inout ByteWriter)
    /// - Throws: For anything that ``write(to:)`` does not make.
    init(from reader: inout ByteReader) throws(CodingError)
}

/// Appends values.
package struct ByteWriter {
    package fileprivate(set) var bytes: [UInt8] = []

    package init(capacity: Int = 128) { bytes.reserveCapacity(capacity) }

    package mutating func write<each Value: ByteCoded>(_ values: repeat each Value) { repeat (each values).write(to: &self) }
    /// With their number in front.
    mutating func write(bytes content: [UInt8]) {
        write(UInt32(content.count))
        bytes += content
    }
}

/// Takes values off, checking every length before it is used.
package struct ByteReader {
    private var rest: ArraySlice<UInt8>

    package init(_ bytes: [UInt8]) { rest = bytes[...] }

    package mutating func read<Value: ByteCoded>(_: Value.Type = Value.self) throws(CodingError) -> Value { try Value(from: &self) }
    mutating func readBytes(limit: Int) throws(CodingError) -> [UInt8] {
        let count = Int(try read(UInt32.self))
        guard count <= limit else { throw .outOfRange("a length of \(count)") }
        return Array(try take(count))
    }
    fileprivate mutating func take(_ count: Int) throws(CodingError) -> ArraySlice<UInt8> {
        guard rest.count >= count else { throw .truncated(at: rest.startIndex) }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
    }
    func finish() throws(CodingError) { guard rest.isEmpty else { throw .trailingBytes(rest.count) } }
}

extension ByteCoded where Self: FixedWidthInteger {
    package func write(to writer: inout ByteWriter) { withUnsafeBytes(of: bigEndian) { writer.bytes.append(contentsOf: $0) } }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self.init(bigEndian: try reader.take(Self.bitWidth / 8).withUnsafeBytes { $0.loadUnaligned(as: Self.self) })
    }
}
extension UInt8: ByteCoded {}
extension UInt16: ByteCoded {}
extension UInt32: ByteCoded {}
extension UInt64: ByteCoded {}

extension Bool: ByteCoded {
    package func write(to writer: inout ByteWriter) { writer.write(self ? 1 : 0 as UInt8) }
    package init(from reader: inout ByteReader) throws(CodingError) {
        let value: UInt8 = try reader.read()
        guard value <= 1 else { throw .outOfRange("a Boolean") }
        self = value == 1
    }
}

extension Optional: ByteCoded where Wrapped: ByteCoded {
    package func write(to writer: inout ByteWriter) {
        writer.write(self != nil)
        if let self { writer.write(self) }
    }
    package init(from reader: inout ByteReader) throws(CodingError) { self = try reader.read() ? try reader.read(Wrapped.self) : nil }
}

/// Its elements, with their number in front.
extension Array: ByteCoded where Element: ByteCoded {
    package func write(to writer: inout ByteWriter) {
        writer.write(UInt32(count))
        for element in self { writer.write(element) }
    }
    /// Nothing is reserved beforehand: a giant count ends with the bytes.
    package init(from reader: inout ByteReader) throws(CodingError) {
        self = []
        for _ in 0..<(try reader.read(UInt32.self)) { append(try reader.read()) }
    }
}

extension NodeID: ByteCoded {
    package func write(to writer: inout ByteWriter) { writer.write(rawValue) }
    package init(from reader: inout ByteReader) throws(CodingError) {
        guard let node = NodeID(rawValue: try reader.read()) else { throw .outOfRange("a node ID") }
        self = node
    }
}
