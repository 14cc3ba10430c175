import Foundation

/// A request on the control socket. See ``CheckpointRelayClient``.
///
/// A connection transfers one request and one reply. A relay outlives an update of the node service, so cases and fields can only be added.
public enum CheckpointRequest: Hashable, Sendable, Codable {
    case configure(devices: CheckpointDevices)
    case protect(generation: UInt64, link: String, failureTimeoutMilliseconds: Int)
    case confirmCOLO(generation: UInt64)
    case continueAlone(generation: UInt64)
    case setPaused(isPaused: Bool)
    case receive(generation: UInt64, link: String)
    case takeOver(generation: UInt64, disks: [CheckpointDisk])
    case status

    /// How long the relay waits for the effect of a request. The work continues after this time.
    public static let timeout = Duration.seconds(20)
}

/// The reply to a ``CheckpointRequest``.
public enum CheckpointReply: Hashable, Sendable, Codable {
    case done(status: CheckpointStatus)
    case failed(error: CheckpointError)
}

extension StreamSocket {
    private static let largestControlMessage = 1 << 20

    /// Sends a control message: its length in four bytes, and its JSON.
    public func send(json message: some Encodable) throws(CheckpointError) {
        let json: Data
        do { json = try JSONEncoder().encode(message) } catch { throw .invalidData("\(error)") }
        var bytes = [UInt8]()
        bytes.append(bigEndian: UInt32(json.count))
        try write(bytes + json)
    }

    /// Receives a control message.
    public func receive<Message: Decodable>(json type: Message.Type) throws(CheckpointError) -> Message {
        let count = Int(try read(count: 4).withUnsafeBytes { $0.bigEndian(UInt32.self, at: 0) })
        guard count <= Self.largestControlMessage else { throw .invalidData("a control message of \(count) bytes is too large") }
        let json = Data(try read(count: count))
        do { return try JSONDecoder().decode(type, from: json) } catch { throw .invalidData("\(error)") }
    }
}
