import Glibc
import UnixSockets

/// Where a relay is given orders: a Unix socket that keeps messages apart, one order and one answer for each connection.
final class OrderSocket {
    private let listener: Socket
    var descriptor: Int32 { listener.descriptor }

    /// Makes the socket at a path, in place of one that an earlier relay left there.
    init(at path: String) throws(SystemError) {
        listener = try Self.open()
        let descriptor = listener.descriptor
        guard unlink(path) == 0 || errno == ENOENT else { throw SystemError("remove the old socket \(path)") }
        guard UnixSocket.bind(descriptor, to: path), listen(descriptor, 4) == 0 else {
            throw SystemError("listen at \(path)")
        }
    }

    /// Takes one order. Whoever connects without giving one is let go after a second.
    func answer(_ carryOut: (String) -> [UInt8]) {
        let caller = Socket(descriptor: accept(descriptor, nil, nil))
        guard caller.descriptor >= 0 else { return }
        caller.setTimeout(SO_RCVTIMEO, milliseconds: 1_000)
        guard let order = caller.receiveMessage() else { return }
        caller.sendMessage(carryOut(order))
    }

    /// Gives an order to the relay that listens at a path.
    ///
    /// - Returns: What it answers, within five seconds.
    static func ask(_ path: String, _ order: String) throws(SystemError) -> String {
        let socket = try open()
        let descriptor = socket.descriptor
        socket.setTimeout(SO_RCVTIMEO, milliseconds: 5_000)
        guard UnixSocket.connect(descriptor, to: path) else { throw SystemError("reach a relay at \(path)") }
        socket.sendMessage(Array(order.utf8))
        guard let answer = socket.receiveMessage() else { throw SystemError("get a response from the relay at \(path)") }
        return answer
    }

    private static func open() throws(SystemError) -> Socket {
        let descriptor = socket(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw SystemError("open a socket") }
        return Socket(descriptor: descriptor)
    }
}

extension Socket {
    fileprivate borrowing func receiveMessage() -> String? {
        var buffer = [UInt8](repeating: 0, count: 4_096)
        let count = recv(descriptor, &buffer, buffer.count, 0)
        // An order without words is a message, too: what tells it from the end is that there is a zero byte.
        return count > 0 ? String(decoding: buffer[..<(count - 1)], as: UTF8.self) : nil
    }

    fileprivate borrowing func sendMessage(_ text: [UInt8]) {
        // Whoever does not listen any more does without.
        _ = send(descriptor, text + [0], text.count + 1, Int32(MSG_NOSIGNAL))
    }
}
