import ByteStreams
import ClusterAPI
import Crypto
import Foundation
import Hummingbird
import HummingbirdCore
import NIOCore
import NIOHTTP1
import NIOWebSocket

/// The opening handshake of a WebSocket (RFC 6455, section 4.2) in an ordinary request.
///
/// Such a request passes the same router, middleware and checks as every other, on whatever listener it came. Only once it is accepted the
/// connection changes hands.
struct WebSocketHandshake {
    private let key: String

    /// nil when the request does not ask for a WebSocket, or not for one of this kind.
    init?(_ request: Request) {
        let headers = request.headers
        guard headers[.upgrade]?.lowercased() == "websocket", headers[.secWebSocketVersion] == "13", let key = headers[.secWebSocketKey],
            headers[values: .connection].contains(where: { $0.lowercased().contains("upgrade") })
        else { return nil }
        self.key = key
    }

    /// What who may ask, but did not ask for a WebSocket, is told (RFC 9110, section 15.5.22).
    static var missing: Response {
        var response = Response.error(
            APIError(
                .invalid,
                "This endpoint requires a WebSocket connection, version 13 (RFC 6455). In a browser, use: new WebSocket(\"wss://…\")"),
            status: .upgradeRequired)
        response.headers[.upgrade] = "websocket"
        response.headers[.connection] = "upgrade"
        response.headers[.secWebSocketVersion] = "13"
        return response
    }

    /// Accepts it.
    ///
    /// - Parameters:
    ///   - ping: See ``WebSocket/begin(on:as:ping:before:)``.
    ///   - serve: Has the connection until it returns. Not called when the client is gone by then.
    func accept(on channel: any Channel, ping: Duration, serve: @escaping @Sendable (WebSocket) async -> Void) async throws -> Response {
        // The HTTP decoder would keep what it reads behind this request. So nothing is read until it is out of the way.
        try await channel.setOption(.autoRead, value: false).get()
        return Response(
            status: .switchingProtocols,
            headers: [.upgrade: "websocket", .connection: "upgrade", .secWebSocketAccept: accepted],
            body: ResponseBody { _ in
                await serve(try await Self.takeOver(channel, ping: ping))
                throw ConnectionEnds()
            })
    }

    private var accepted: String {
        Data(Insecure.SHA1.hash(data: Data((key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11").utf8))).base64EncodedString()
    }

    /// The head of the response was written: whatever comes from now on is frames.
    private static func takeOver(_ channel: any Channel, ping: Duration) async throws -> WebSocket {
        let socket = try await channel.eventLoop.submit {
            let pipeline = channel.pipeline.syncOperations
            let http = try pipeline.handler(type: HTTPResponseEncoder.self)
            try pipeline.addHandlers(
                [WebSocketFrameEncoder(), ByteToMessageHandler(WebSocketFrameDecoder(maxFrameSize: WebSocket.mostFrameBytes))],
                position: .before(http))
            return try WebSocket.begin(on: channel, as: .server, ping: ping, before: http)
        }.get()
        try await channel.setOption(.autoRead, value: true).get()
        return socket
    }
}

/// Ends the connection after a request that asked for another protocol and did not get it. SwiftNIO's HTTP decoder reads nothing behind such a
/// request (`HTTPDecoder.didFinishMessage`): whoever sent another one would wait for ever.
struct RefusedUpgrades: RouterMiddleware {
    func handle(_ request: Request, context: APIContext, next: (Request, APIContext) async throws -> Response) async throws -> Response {
        let response = try await next(request, context)
        guard request.headers[.upgrade] != nil, response.status != .switchingProtocols else { return response }
        return response.endingConnection()
    }
}
