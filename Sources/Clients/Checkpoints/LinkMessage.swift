/// A message between the relays of a source and its standby.
///
/// The header has 24 bytes in big-endian order: the kind (2), the length of a disk name (2), the length of the payload (4), and two
/// numbers (8 each). The name and the payload follow.
public enum LinkMessage: Sendable {
    /// The first message of the source.
    case hello(version: UInt64, generation: UInt64)
    /// Both ends send it every 100 ms.
    case keepalive
    /// A part of the initial copy, which the standby loads at once.
    case initialMemory(SharedBytes)
    /// A part of the next checkpoint.
    case memory(SharedBytes)
    /// A part of the next checkpoint.
    case deviceState(SharedBytes)
    /// A part of the next checkpoint.
    case operation(DiskOperation)
    /// The checkpoint is complete. The standby acknowledges it with the index 0.
    case commit(checkpoint: UInt64)
    /// The operations before the index are durable on the volume. The source writes no more until the standby acknowledges this.
    case progress(checkpoint: UInt64, index: UInt64)
    /// The standby has the checkpoint, and would replay its operations from the index.
    case acknowledgment(checkpoint: UInt64, index: UInt64)
    /// The standby has announced the guest's MAC addresses during a silence, so the source must announce them again.
    case diverted
    /// The log has dropped the standby, and the source continues.
    case goodbye

    /// The version of this format. Both relays must have the same.
    public static let version: UInt64 = 1
    /// The largest payload, which is the largest NBD write.
    public static let largestPayload = 32 << 20

    private static let headerByteCount = 24

    private enum Kind: UInt16 {
        case hello = 0x4101
        case keepalive, initialMemory, memory, deviceState, commit, progress, acknowledgment, diverted, goodbye
        case write, zero, allocatedZero, discard, flush
    }

    /// Sends the message.
    public func write(to socket: StreamSocket) throws(CheckpointError) {
        func send(
            _ kind: Kind, _ first: UInt64 = 0, _ second: UInt64 = 0, name: String = "", payload: SharedBytes? = nil
        ) throws(CheckpointError) {
            var header = [UInt8]()
            header.append(bigEndian: kind.rawValue)
            header.append(bigEndian: UInt16(name.utf8.count))
            header.append(bigEndian: UInt32(payload?.count ?? 0))
            header.append(bigEndian: first)
            header.append(bigEndian: second)
            header.append(contentsOf: name.utf8)
            try socket.write(header)
            if let payload { try socket.write(payload) }
        }
        switch self {
        case .hello(let version, let generation): try send(.hello, version, generation)
        case .keepalive: try send(.keepalive)
        case .initialMemory(let bytes): try send(.initialMemory, payload: bytes)
        case .memory(let bytes): try send(.memory, payload: bytes)
        case .deviceState(let bytes): try send(.deviceState, payload: bytes)
        case .commit(let checkpoint): try send(.commit, checkpoint)
        case .progress(let checkpoint, let index): try send(.progress, checkpoint, index)
        case .acknowledgment(let checkpoint, let index): try send(.acknowledgment, checkpoint, index)
        case .diverted: try send(.diverted)
        case .goodbye: try send(.goodbye)
        case .operation(let operation):
            let (start, end, disk) = (operation.range.lowerBound, operation.range.upperBound, operation.disk)
            switch operation.action {
            case .write(let data): try send(.write, start, end, name: disk, payload: data)
            case .zero(let keepsSpace): try send(keepsSpace ? .allocatedZero : .zero, start, end, name: disk)
            case .discard: try send(.discard, start, end, name: disk)
            case .flush: try send(.flush)
            }
        }
    }

    /// Receives a message.
    public static func read(from socket: StreamSocket) throws(CheckpointError) -> LinkMessage {
        let header = try socket.read(count: headerByteCount)
        func field<Number: FixedWidthInteger & BitwiseCopyable>(_ type: Number.Type, at offset: Int) -> Number {
            header.withUnsafeBytes { $0.bigEndian(type, at: offset) }
        }
        let (code, nameCount, payloadCount) = (field(UInt16.self, at: 0), Int(field(UInt16.self, at: 2)), Int(field(UInt32.self, at: 4)))
        let (first, second) = (field(UInt64.self, at: 8), field(UInt64.self, at: 16))
        guard let kind = Kind(rawValue: code) else { throw .invalidData("the other relay sent a message of the unknown kind \(code)") }
        guard nameCount <= 255, payloadCount <= largestPayload else { throw .invalidData("the other relay sent an oversized message") }
        let name = String(decoding: try socket.read(count: nameCount), as: UTF8.self)
        let payload = SharedBytes(count: payloadCount)
        try payload.withBuffer { (buffer) throws(CheckpointError) in try socket.read(into: buffer) }

        func operation(_ action: DiskOperation.Action) throws(CheckpointError) -> LinkMessage {
            guard first < second, kind != .write || second - first == UInt64(payloadCount) else {
                throw .invalidData("the other relay sent a disk operation with an invalid range")
            }
            return .operation(DiskOperation(action, disk: name, range: first..<second))
        }
        switch kind {
        case .hello: return .hello(version: first, generation: second)
        case .keepalive: return .keepalive
        case .initialMemory: return .initialMemory(payload)
        case .memory: return .memory(payload)
        case .deviceState: return .deviceState(payload)
        case .commit: return .commit(checkpoint: first)
        case .progress: return .progress(checkpoint: first, index: second)
        case .acknowledgment: return .acknowledgment(checkpoint: first, index: second)
        case .diverted: return .diverted
        case .goodbye: return .goodbye
        case .write: return try operation(.write(payload))
        case .zero: return try operation(.zero(keepsSpace: false))
        case .allocatedZero: return try operation(.zero(keepsSpace: true))
        case .discard: return try operation(.discard)
        case .flush: return .operation(.flush)
        }
    }
}

extension Checkpoint {
    /// The messages that transfer the checkpoint.
    public var messages: [LinkMessage] {
        var messages = memory.map(LinkMessage.memory)
        messages += deviceState.map(LinkMessage.deviceState)
        messages += operations.map(LinkMessage.operation)
        messages.append(.commit(checkpoint: number))
        return messages
    }
}
