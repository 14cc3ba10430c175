import NIOCore
import NIOPosix

/// Bytes to and from the other end of a connection, for tasks.
///
/// Whoever reads slowly slows the other end down, and whoever sends waits until the kernel has taken the bytes; so some hundred kilobytes wait
/// here at most, whatever the two ends do. The connection is closed with the last reference to this.
public final class ByteStream: Sendable {
    private let channel: any Channel
    private let end: NIOLoopBound<StreamEnd>

    /// - Parameter end: Stands in the pipeline of `channel`, whose event loop this is called on.
    init(_ channel: any Channel, _ end: StreamEnd) {
        self.channel = channel
        self.end = NIOLoopBound(end, eventLoop: channel.eventLoop)
    }

    deinit { channel.close(promise: nil) }

    /// Connects to a Unix socket.
    ///
    /// - Throws: `IOError` with the system's reason.
    public static func connect(to path: String, within limit: Duration = .seconds(2)) async throws -> ByteStream {
        try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).connectTimeout(TimeAmount(limit))
            .connect(unixDomainSocketPath: path) { wrap($0) }
    }

    /// Takes a socket over that is connected already, and closes it in the end.
    public static func adopt(_ socket: Int32) async throws -> ByteStream {
        try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton).withConnectedSocket(socket) { wrap($0) }
    }

    private static func wrap(_ channel: any Channel) -> EventLoopFuture<ByteStream> {
        channel.eventLoop.makeCompletedFuture {
            let end = StreamEnd()
            try channel.pipeline.syncOperations.addHandler(end)
            return ByteStream(channel, end)
        }
    }

    /// The next bytes, as many as there are; nil when no more will come.
    ///
    /// One task reads at a time. One that is cancelled gets nil, and so does whoever reads after it.
    public func receive() async -> [UInt8]? {
        let (loop, end) = (channel.eventLoop, end)
        let promise = loop.makePromise(of: [UInt8]?.self)
        loop.execute { end.value.read(promise) }
        return await withTaskCancellationHandler {
            do { return try await promise.futureResult.get() } catch { return nil }
        } onCancel: {
            loop.execute { end.value.giveUp() }
        }
    }

    /// Returns when the kernel has taken the bytes.
    ///
    /// - Returns: false when it did not: the connection is closed, or the task was cancelled, and then nobody knows how many of them went.
    public func send(_ bytes: [UInt8]) async -> Bool {
        let (loop, end) = (channel.eventLoop, end)
        let promise = loop.makePromise(of: Void.self)
        loop.execute { end.value.send(bytes, promise) }
        return await withTaskCancellationHandler {
            do { try await promise.futureResult.get() } catch { return false }
            return true
        } onCancel: {
            promise.fail(CancellationError())
        }
    }

    public func close() async {
        channel.close(promise: nil)
        await waitForEnd()
    }

    /// Returns when the connection is closed.
    func waitForEnd() async {
        // A connection that ended with an error has ended too.
        try? await channel.closeFuture.get()
    }
}

/// Where the handlers of a connection end and tasks begin. Handlers behind it, if any, spoke the protocol before this one; they hear and say
/// nothing any more.
final class StreamEnd: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = Never
    typealias OutboundOut = ByteBuffer

    /// With so many bytes waiting the connection is not read.
    private static let mostWaiting = 64 << 10

    private var context: ChannelHandlerContext?
    private var waiting = ByteBuffer()
    private var reader: EventLoopPromise<[UInt8]?>?
    private var hasEnded = false
    private var isReadHeld = false

    // MARK: For tasks

    func read(_ promise: EventLoopPromise<[UInt8]?>) {
        precondition(reader == nil, "a stream has one reader")
        reader = promise
        deliver()
    }

    /// Nobody reads any more: what still comes is dropped.
    func giveUp() {
        waiting.clear()
        finish()
    }

    func send(_ bytes: [UInt8], _ promise: EventLoopPromise<Void>) {
        guard let context else { return promise.fail(ChannelError.ioOnClosedChannel) }
        context.writeAndFlush(Self.wrapOutboundOut(ByteBuffer(bytes: bytes)), promise: promise)
    }

    private func deliver() {
        guard let reader, hasEnded || waiting.readableBytes > 0 else { return }
        self.reader = nil
        reader.succeed(waiting.readableBytes > 0 ? Array(buffer: waiting) : nil)
        waiting.clear()
        readAgain()
    }

    private func finish() {
        hasEnded = true
        deliver()
        readAgain()
    }

    private func readAgain() {
        guard isReadHeld else { return }
        isReadHeld = false
        context?.read()
    }

    // MARK: In the pipeline

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        finish()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasEnded else { return }
        var bytes = Self.unwrapInboundIn(data)
        if waiting.readableBytes == 0 { waiting = bytes } else { waiting.writeBuffer(&bytes) }
        deliver()
    }

    /// What is not read stays in the kernel, which then tells the other end to wait.
    func read(context: ChannelHandlerContext) {
        if !hasEnded, waiting.readableBytes >= Self.mostWaiting { isReadHeld = true } else { context.read() }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { finish() }
        context.fireUserInboundEventTriggered(event)
    }

    func channelInactive(context: ChannelHandlerContext) {
        finish()
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        promise?.fail(ChannelError.ioOnClosedChannel)
    }
}
