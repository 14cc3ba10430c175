import ClusterAPI
import Synchronization

/// Removes keyboard and mouse input from the client's side of a VNC connection (RFC 6143), and rejects unknown messages.
struct ViewOnlyFilter {
    /// Protocol version 3.8, the security type None, and a shared session. Any other handshake changes how QEMU reads what follows.
    private static let handshake = Array("RFB 003.008\n".utf8) + [1, 1]
    private static let extendedClipboard: [UInt8] = [0xc0, 0xa1, 0xe5, 0xce]

    private var expected = handshake[...]
    private var pending: [UInt8] = []

    /// Returns the bytes that QEMU may receive; nil if the client is not a view-only client.
    mutating func allowed(of bytes: [UInt8]) -> [UInt8]? {
        var output = Array(bytes.prefix(expected.count))
        guard expected.starts(with: output) else { return nil }
        expected = expected.dropFirst(output.count)
        var rest = (pending + bytes.dropFirst(output.count))[...]
        while rest.count >= 4 {
            let head = Array(rest.prefix(4))
            // SetPixelFormat, SetEncodings, FramebufferUpdateRequest, KeyEvent and PointerEvent.
            let lengths: [UInt8: Int] = [0: 20, 2: 4 + 4 * (Int(head[2]) << 8 | Int(head[3])), 3: 10, 4: 8, 5: 6]
            guard let length = lengths[head[0]] else { return nil }
            guard rest.count >= length else { break }
            var message = Array(rest.prefix(length))
            rest = rest.dropFirst(length)
            if head[0] == 2 {
                // QEMU would exchange the clipboard. Raw (0) is always supported.
                for start in stride(from: 4, to: length, by: 4) where message[start...].starts(with: Self.extendedClipboard) {
                    message.replaceSubrange(start..<start + 4, with: [0, 0, 0, 0])
                }
            }
            if head[0] < 4 { output += message }
        }
        pending = Array(rest)
        return output
    }
}

/// The screen of a VM, without input.
final class ViewOnlyChannel: MachineChannel {
    private let screen: any MachineChannel
    private let filter = Mutex(ViewOnlyFilter())

    init(_ screen: any MachineChannel) { self.screen = screen }

    func receive() async throws(ChannelEnding) -> [UInt8] { try await screen.receive() }
    func close() async { await screen.close() }

    func send(_ bytes: [UInt8]) async throws(ChannelEnding) {
        guard let allowed = filter.withLock({ $0.allowed(of: bytes) }) else {
            throw .failed("The preview is view-only. Open the console to use the VM.")
        }
        if !allowed.isEmpty { try await screen.send(allowed) }
    }
}
