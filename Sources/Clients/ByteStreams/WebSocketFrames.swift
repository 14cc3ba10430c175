import NIOCore
import NIOWebSocket

/// Turns frames into bytes and back, answers pings, sends its own, and closes as RFC 6455 wants it: with a word from each end.
final class WebSocketFrames: ChannelDuplexHandler {
    typealias InboundIn = WebSocketFrame
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = WebSocketFrame

    /// How long the other end may take to answer a goodbye.
    private static let goodbyeLimit = TimeAmount.seconds(2)

    private let side: WebSocket.Side
    private let ping: TimeAmount
    private var context: ChannelHandlerContext?
    private(set) var closing: WebSocket.Closing?
    private var lastHeard = NIODeadline.now()
    /// The next bytes were asked for. While nobody takes them, silence says nothing about the other end.
    private var isReading = true
    private var nextLook: Scheduled<Void>?

    init(_ side: WebSocket.Side, ping: TimeAmount) {
        self.side = side
        self.ping = ping
    }

    // MARK: Closing

    /// What is still to be sent goes first. From here on nothing more is delivered.
    func close(_ ours: WebSocket.Closing) {
        guard let context, closing == nil else { return }
        closing = ours
        send(.connectionClose, ours.payload)
        context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
        // The other end closes the connection, or answers and has it closed.
        schedule(in: Self.goodbyeLimit) { $0.close(promise: nil) }
    }

    private func heardGoodbye(_ payload: ByteBuffer) {
        guard let context else { return }
        if closing == nil {
            closing = WebSocket.Closing(payload: payload)
            send(.connectionClose, payload)
            context.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
        }
        // Behind the frame that was just written.
        context.close(promise: nil)
    }

    private func lose(_ reason: String) {
        if closing == nil { closing = .lost(reason) }
        context?.close(promise: nil)
    }

    // MARK: Pings

    private func look() {
        let now = NIODeadline.now()
        if !isReading { lastHeard = now }
        guard now - lastHeard < ping * 3 else { return lose("The peer stopped responding.") }
        send(.ping, ByteBuffer())
        schedule(in: ping) { _ in self.look() }
    }

    private func schedule(in delay: TimeAmount, _ work: @escaping (ChannelHandlerContext) -> Void) {
        nextLook?.cancel()
        nextLook = context?.eventLoop.assumeIsolated().scheduleTask(in: delay) { if let context = self.context { work(context) } }
    }

    // MARK: In the pipeline

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        schedule(in: ping) { _ in self.look() }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        nextLook?.cancel()
        self.context = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = Self.unwrapInboundIn(data)
        lastHeard = .now()
        // Clients mask what they send, servers do not (section 5.1).
        guard (frame.maskKey != nil) == (side == .server), frame.reservedBits.isEmpty else {
            return close(WebSocket.Closing(code: 1002, reason: "A frame violates RFC 6455."))
        }
        switch frame.opcode {
        case .binary, .continuation: if closing == nil { context.fireChannelRead(Self.wrapInboundOut(frame.unmaskedData)) }
        case .text: close(WebSocket.Closing(code: 1003, reason: "Send binary messages."))
        // Who asks faster than it reads gets no answer to some (section 5.5.3), so that answers do not pile up.
        case .ping: if closing == nil, context.channel.isWritable { send(.pong, frame.unmaskedData) }
        case .pong: break
        case .connectionClose: heardGoodbye(frame.unmaskedData)
        default: close(WebSocket.Closing(code: 1002, reason: "Unknown frame type."))
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        isReading = false
        context.fireChannelReadComplete()
    }

    func read(context: ChannelHandlerContext) {
        isReading = true
        context.read()
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard closing == nil else {
            promise?.fail(ChannelError.ioOnClosedChannel)
            return
        }
        var data = Self.unwrapOutboundIn(data)
        while data.readableBytes > WebSocket.mostFrameBytes, let part = data.readSlice(length: WebSocket.mostFrameBytes) {
            context.write(Self.wrapOutboundOut(frame(.binary, part)), promise: nil)
        }
        context.write(Self.wrapOutboundOut(frame(.binary, data)), promise: promise)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        switch error as? NIOWebSocketError {
        case .invalidFrameLength?:
            close(WebSocket.Closing(code: 1009, reason: "The maximum message size is \(WebSocket.mostFrameBytes >> 20) MiB."))
        case .fragmentedControlFrame?, .multiByteControlFrameLength?:
            close(WebSocket.Closing(code: 1002, reason: "A control frame is too long or fragmented."))
        // After a broken frame the decoder complains of all that follows; that ends with the goodbye.
        case nil: if closing == nil { lose("\(error)") }
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event as? ChannelEvent == .inputClosed { lose("The peer disconnected without a close frame.") }
        context.fireUserInboundEventTriggered(event)
    }

    func channelInactive(context: ChannelHandlerContext) {
        if closing == nil { closing = .lost("The peer disconnected without a close frame.") }
        context.fireChannelInactive()
    }

    private func send(_ opcode: WebSocketOpcode, _ data: ByteBuffer) {
        context?.writeAndFlush(Self.wrapOutboundOut(frame(opcode, data)), promise: nil)
    }

    private func frame(_ opcode: WebSocketOpcode, _ data: ByteBuffer) -> WebSocketFrame {
        WebSocketFrame(fin: true, opcode: opcode, maskKey: side == .client ? .random() : nil, data: data)
    }
}
