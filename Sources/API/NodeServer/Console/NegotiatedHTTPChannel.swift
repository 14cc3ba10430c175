import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import NIOHTTP2
import NIOHTTPTypes
import NIOHTTPTypesHTTP2
import NIOTLS
import Synchronization

/// HTTP/2 or HTTP/1.1, as the browser chooses in its TLS handshake (RFC 7301).
///
/// The console has more than a hundred files, and follows more than the six things for which browsers open connections of HTTP/1.1. Over HTTP/2 one
/// connection carries all that. For WebSockets they still open one of HTTP/1.1 each.
struct NegotiatedHTTPChannel: ServerChildChannel {
    typealias Exchange = GuardedConnection<HTTPRequestPart, HTTPResponsePart>
    enum Negotiated: Sendable {
        case http1(Exchange)
        case http2(NIOHTTP2Handler.AsyncStreamMultiplexer<Exchange>)
    }
    struct Value: ServerChildChannelValue {
        let negotiated: EventLoopFuture<Negotiated>
        let channel: any Channel
    }
    private typealias Negotiation = NIOTypedApplicationProtocolNegotiationHandler<Negotiated>

    static let protocols = ["h2", "http/1.1"]
    /// For what is being answered when the server stops.
    private static let farewell = TimeAmount.milliseconds(300)

    private let http1: ConnectionGuard<HTTP1Channel, HTTPRequestPart, HTTPResponsePart>
    private let idle: TimeAmount

    /// - Parameter idle: A connection on which nothing is asked is closed after this time.
    init(responder: @escaping HTTPChannelHandler.Responder, idle: Duration) {
        self.idle = TimeAmount(idle)
        http1 = ConnectionGuard(HTTP1Channel(responder: responder, configuration: .init(idleTimeout: self.idle)))
    }

    func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Value> {
        channel.eventLoop.makeCompletedFuture {
            let negotiation = Negotiation { result, channel in
                guard case .negotiated("h2") = result else { return http1.setup(channel: channel, logger: logger).map { .http1($0) } }
                return setUpStreams(on: channel)
            }
            try channel.pipeline.syncOperations.addHandler(negotiation)
            return Value(negotiated: negotiation.protocolNegotiationResult, channel: channel)
        }
    }

    private func setUpStreams(on channel: any Channel) -> EventLoopFuture<Negotiated> {
        channel.eventLoop.makeCompletedFuture {
            let limit = IdleLimit(idle, of: channel)
            let streams = try channel.pipeline.syncOperations.configureAsyncHTTP2Pipeline(mode: .server, streamDelegate: limit) { stream in
                stream.eventLoop.makeCompletedFuture {
                    try stream.pipeline.syncOperations.addHandlers([HTTP2FramePayloadToHTTPServerCodec(), ConnectionFieldRemover()])
                    return Exchange(try NIOAsyncChannel(wrappingChannelSynchronously: stream))
                }
            }
            return .http2(streams)
        }
    }

    func handle(value: Value, logger: Logger) async {
        do {
            // Who is silent in the handshake must not hold up the server's stop.
            let negotiated = try await withTaskCancellationHandler {
                try await value.negotiated.get()
            } onCancel: {
                value.channel.close(promise: nil)
            }
            switch negotiated {
            case .http1(let connection): await http1.handle(value: connection, logger: logger)
            case .http2(let streams):
                try await withTaskCancellationHandler {
                    try await withThrowingDiscardingTaskGroup { group in
                        for try await stream in streams.inbound { group.addTask { await http1.handle(value: stream, logger: logger) } }
                    }
                } onCancel: {
                    value.channel.eventLoop.scheduleTask(in: Self.farewell) { value.channel.close(promise: nil) }
                }
            }
        } catch {
            logger.debug("browser connection closed", metadata: ["reason": "\(error)"])
        }
    }
}

/// Ends a connection of HTTP/2 on which nothing has been asked for some time.
private final class IdleLimit: NIOHTTP2StreamDelegate {
    private struct State {
        var open = 0
        var last = HTTP2StreamID.rootStream
        var timer: Scheduled<Void>?
    }
    private let state = Mutex(State())
    private let limit: TimeAmount
    private let connection: any Channel

    init(_ limit: TimeAmount, of connection: any Channel) {
        (self.limit, self.connection) = (limit, connection)
        wait()
        connection.closeFuture.whenComplete { _ in self.state.withLock { $0.timer?.cancel() } }
    }

    func streamCreated(_ id: HTTP2StreamID, channel: any Channel) {
        state.withLock { state in
            state.open += 1
            state.last = id
            state.timer?.cancel()
        }
    }

    func streamClosed(_ id: HTTP2StreamID, channel: any Channel) {
        if state.withLock({ state in
            state.open -= 1
            return state.open == 0
        }) {
            wait()
        }
    }

    private func wait() {
        let timer = connection.eventLoop.scheduleTask(in: limit) { self.end() }
        state.withLock { $0.timer = timer }
    }

    /// Says up to where it has answered: what the browser asks in this moment it then asks again.
    private func end() {
        let last = state.withLock { $0.last }
        let farewell = HTTP2Frame(streamID: .rootStream, payload: .goAway(lastStreamID: last, errorCode: .noError, opaqueData: nil))
        connection.writeAndFlush(farewell, promise: nil)
        connection.close(promise: nil)
    }
}

/// `Connection` is a field of HTTP/1.1 alone: RFC 9113, section 8.2.2.
private final class ConnectionFieldRemover: ChannelOutboundHandler {
    typealias OutboundIn = HTTPResponsePart
    typealias OutboundOut = HTTPResponsePart

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard case .head(var head) = unwrapOutboundIn(data) else { return context.write(data, promise: promise) }
        head.headerFields[.connection] = nil
        context.write(wrapOutboundOut(.head(head)), promise: promise)
    }
}
