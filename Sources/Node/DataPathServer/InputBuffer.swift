/// The bytes that were read from a socket and are not processed yet.
final class InputBuffer {
    private let memory = DiskMemory(byteCount: 256 << 10)
    private var start = 0
    private var end = 0

    var unread: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: memory.bytes[start..<end]) }

    func consume(_ count: Int) { start += count }

    /// Reads once, and returns whether the socket can have more data.
    func fill(from socket: LocalSocket) -> Bool {
        if start > 0 {
            memory.bytes.copyMemory(from: unread)
            (start, end) = (0, end - start)
        }
        let count = socket.read(into: UnsafeMutableRawBufferPointer(rebasing: memory.bytes[end...]))
        end += count
        return count > 0 && end == memory.bytes.count
    }
}
