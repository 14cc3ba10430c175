import Synchronization

/// The connection between two checkpoint relays. One thread receives, and any thread can send.
public final class CheckpointLink: Sendable {
    /// How often each end sends ``LinkMessage/keepalive``.
    public static let keepaliveInterval = Duration.milliseconds(100)

    private let socket: StreamSocket
    private let sending = Mutex(())

    /// Takes a connected socket.
    public init(socket: StreamSocket) { self.socket = socket }

    /// Sends a message. A failure closes the link, because a part of the message may have been sent.
    public func send(_ message: LinkMessage) throws(CheckpointError) {
        try sending.withLock { (_) throws(CheckpointError) in
            do throws(CheckpointError) { try message.write(to: socket) } catch {
                socket.shutDown()
                throw error
            }
        }
    }

    /// Sends a message for a caller that does not handle errors. After a failure, the receiving thread finds the link closed.
    public func post(_ message: LinkMessage) { try? send(message) }

    /// Waits for the next message.
    public func receive() throws(CheckpointError) -> LinkMessage { try LinkMessage.read(from: socket) }

    /// Ends the connection, and wakes the threads that wait for it.
    public func close() { socket.shutDown() }
}
