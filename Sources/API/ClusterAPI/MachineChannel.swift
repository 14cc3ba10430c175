/// What of a machine is reached as a stream of bytes.
public enum MachineChannelKind: String, Hashable, Sendable, CaseIterable {
    /// Its display, in the protocol of VNC (RFC 6143).
    case screen
    /// Its first serial port. What comes first is the last that the guest printed.
    case serial

    public var endpoint: EndpointDescription {
        switch self {
        case .screen: Endpoints.screen.description
        case .serial: Endpoints.serial.description
        }
    }
}

/// An open way to a machine's screen or serial port. Whoever opened it closes it.
///
/// Neither direction keeps more than some hundred kilobytes for one who is slow. A screen waits for him; of a serial port he misses the oldest.
public protocol MachineChannel: Sendable {
    /// The next bytes; never none. One task reads at a time.
    func receive() async throws(ChannelEnding) -> [UInt8]
    /// Returns when the other side took the bytes.
    func send(_ bytes: [UInt8]) async throws(ChannelEnding)
    func close() async
}

/// Why a channel ended.
public enum ChannelEnding: Error, Hashable, Sendable, CustomStringConvertible {
    /// Another node runs the machine now: whoever opens the channel again is led there.
    case moved
    case stopped
    /// The reason, as a sentence.
    case failed(String)

    public var description: String {
        switch self {
        case .moved: "The VM now runs on another node."
        case .stopped: "The VM was stopped."
        case .failed(let reason): reason
        }
    }

    /// The status code with which its WebSocket is closed (RFC 6455, section 7.4).
    public var closeCode: UInt16 {
        switch self {
        case .moved: 4001
        case .stopped: 1000
        case .failed: 1011
        }
    }

    public init(closeCode: UInt16, reason: String) {
        switch closeCode {
        case Self.moved.closeCode: self = .moved
        case Self.stopped.closeCode: self = .stopped
        default: self = .failed(reason.isEmpty ? "The connection was closed with code \(closeCode)." : reason)
        }
    }
}

/// Part of the query with which a node passes a request on to the owner of the machine. That one does not pass it on again: while a machine moves, two
/// nodes can take each other for its owner.
public enum PassedOn { public static let parameter = "passed-on" }
