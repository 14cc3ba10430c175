import Foundation

/// A message on the control socket: 4 bytes each for the length of the message and of its data, 8 for its number, big endian; then the message
/// as JSON, then the data.
public struct DataPathFrame {
    private static let headByteCount = 16
    /// The largest commands carry some mebibytes.
    private static let largest = 64 << 20

    public var number: UInt64
    public var message: [UInt8]
    public var data: [UInt8]

    public static func bytes(_ number: UInt64, _ message: some Encodable, data: [UInt8] = []) throws -> [UInt8] {
        let message = [UInt8](try JSONEncoder().encode(message))
        var bytes = [UInt8]()
        bytes.reserveCapacity(headByteCount + message.count + data.count)
        withUnsafeBytes(of: UInt32(message.count).bigEndian) { bytes.append(contentsOf: $0) }
        withUnsafeBytes(of: UInt32(data.count).bigEndian) { bytes.append(contentsOf: $0) }
        withUnsafeBytes(of: number.bigEndian) { bytes.append(contentsOf: $0) }
        bytes += message
        bytes += data
        return bytes
    }

    public func decoded<Message: Decodable>(as type: Message.Type) throws -> Message {
        try JSONDecoder().decode(type, from: Data(message))
    }

    public struct TooLarge: Error {}

    /// Takes the first message out of what was received; nil while it is not all there.
    public static func next(from received: inout [UInt8]) throws(TooLarge) -> DataPathFrame? {
        guard received.count >= headByteCount else { return nil }
        func number<Number: FixedWidthInteger>(_ at: Int, _: Number.Type) -> Number {
            received.withUnsafeBytes { Number(bigEndian: $0.loadUnaligned(fromByteOffset: at, as: Number.self)) }
        }
        let (message, data) = (Int(number(0, UInt32.self)), Int(number(4, UInt32.self)))
        guard message + data <= largest else { throw TooLarge() }
        let end = headByteCount + message + data
        guard received.count >= end else { return nil }
        // Slices would share the buffer, so removing the frame would copy all of it and lose its capacity.
        let frame = DataPathFrame(
            number: number(8, UInt64.self), message: Array(received[headByteCount..<headByteCount + message]),
            data: Array(received[(headByteCount + message)..<end]))
        received.removeFirst(end)
        return frame
    }
}
