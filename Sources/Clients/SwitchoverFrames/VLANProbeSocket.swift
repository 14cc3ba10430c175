import CPacketSocket
import Glibc

/// Sends and receives frames of a type that nobody else uses on one interface, past the bridge that it may belong to. Nothing waits.
///
/// Needs CAP_NET_RAW.
public final class VLANProbeSocket: Sendable {
    /// For local experiments (IEEE 802, 9.2.3).
    private static let type: UInt16 = 0x88B6
    private let descriptor: Int32
    private let own: [UInt8]

    /// Why it cannot be opened.
    public struct Failure: Error, CustomStringConvertible { public var description: String }

    public init(interface: String) throws(Failure) {
        var own = [UInt8](repeating: 0, count: 6)
        let answer = cpacket_open_type(interface, Self.type, &own)
        guard answer >= 0 else { throw Failure(description: "Cannot send frames on \(interface): \(reason(answer)).") }
        (descriptor, self.own) = (answer, own)
    }

    deinit { close(descriptor) }

    /// One that the interface does not take, as without a link, is lost like any other.
    ///
    /// - Parameter tag: Its VLAN; nil for none.
    public func broadcast(_ payload: [UInt8], tag: Int?) {
        let fields = (tag.map { [0x8100, UInt16(clamping: $0)] } ?? []) + [Self.type]
        let frame = [UInt8](repeating: 0xff, count: 6) + own + fields.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xff)] } + payload
        _ = send(descriptor, frame, frame.count, Int32(MSG_DONTWAIT))
    }

    /// What the next frame carries, whatever its tag was: the kernel has taken that off. nil when none is there.
    public func receive() -> [UInt8]? {
        var buffer = [UInt8](repeating: 0, count: 512)
        let count = recv(descriptor, &buffer, buffer.count, Int32(MSG_DONTWAIT))
        return count < 0 ? nil : Array(buffer.prefix(count).dropFirst(14))
    }
}
