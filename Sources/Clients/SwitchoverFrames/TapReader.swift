import CPacketSocket
import Glibc

/// Reads the frames that a stopped QEMU has left in its tap, through a duplicate of its descriptor.
struct TapReader: ~Copyable {
    /// Twice the length of a tap's queue. It ends the reading under a flood.
    private static let readLimit = 16_384

    private let interface: String
    private let descriptor: Int32
    private let headerLength: Int

    init(interface: String, openIn processID: Int32) throws(FrameError) {
        var headerLength: Int32 = 0
        let descriptor = cpacket_open_as_guest(processID, interface, &headerLength)
        guard descriptor >= 0 else { throw .cannotOpen(interface: interface, reason: reason(descriptor)) }
        self.interface = interface
        self.descriptor = descriptor
        self.headerLength = Int(headerLength)
    }

    deinit { close(descriptor) }

    /// Empties the tap, and returns its oldest frames in the format of ``RecordedFrame/bytes``.
    borrowing func readAll(keeping limit: Int) throws(FrameError) -> [[UInt8]] {
        var frames: [[UInt8]] = []
        var buffer = [UInt8](repeating: 0, count: headerLength + EthernetFrame.longest)
        for _ in 0..<Self.readLimit {
            let length = read(descriptor, &buffer, buffer.count)
            if length < 0, errno == EAGAIN { return frames }
            guard length >= headerLength else { throw .cannotOpen(interface: interface, reason: reason(-errno)) }
            guard frames.count < limit else { continue }
            // QEMU can negotiate a longer header, whose first fields are the same.
            let header = buffer[..<headerLength] + repeatElement(0, count: EthernetFrame.headerLength)
            frames.append(Array(header.prefix(EthernetFrame.headerLength) + buffer[headerLength..<length]))
        }
        throw .cannotOpen(interface: interface, reason: "frames arrive faster than they can be read")
    }
}
