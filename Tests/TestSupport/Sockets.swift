import Glibc

/// Sends all bytes through a blocking socket. Returns false if the peer accepts no more.
@discardableResult
public func sendAll(_ bytes: some Collection<UInt8>, to socket: Int32) -> Bool {
    var rest = ArraySlice(bytes)
    while !rest.isEmpty {
        let count = rest.withUnsafeBytes { send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL)) }
        guard count > 0 else { return false }
        rest = rest.dropFirst(count)
    }
    return true
}

/// Reads `count` bytes from a blocking socket. Returns fewer after the end of the stream, an error or the socket's timeout.
public func receiveAll(_ count: Int, from socket: Int32) -> [UInt8] {
    var (all, buffer) = ([UInt8](), [UInt8](repeating: 0, count: min(count, 100_000)))
    while all.count < count {
        let received = recv(socket, &buffer, min(buffer.count, count - all.count), 0)
        guard received > 0 else { break }
        all += buffer[..<received]
    }
    return all
}
