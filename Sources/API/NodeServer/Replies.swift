import ClusterAPI
import Executors
import Foundation
import Hummingbird
import HummingbirdCore
import NIOCore
import NIOFoundationEssentialsCompat
import ServiceLifecycle

extension Response {
    static func json(_ value: some Encodable, status: HTTPResponse.Status = .ok) throws(APIError) -> Response {
        let data: Data
        do { data = try APICoding.encoder.encode(value) } catch {
            throw APIError(.failed, "Cannot encode the response as JSON: \(error)")
        }
        return Response(
            status: status, headers: [.contentType: "application/json"], body: ResponseBody(byteBuffer: ByteBuffer(bytes: data)))
    }

    /// 204 for what says nothing but that it is done.
    static func reply(_ value: some Encodable, to caller: Caller) throws(APIError) -> Response {
        let value = try caller.visible(value)
        if let file = value as? FileReply { return try .attachment(file) }
        if let page = value as? MetricsPage {
            return Response(
                status: .ok, headers: [.contentType: MetricsPage.contentType], body: ResponseBody(byteBuffer: ByteBuffer(string: page.text))
            )
        }
        return value is NoContent ? Response(status: .noContent) : try .json(value)
    }

    /// An error as JSON, also when the error itself cannot be encoded.
    static func error(_ error: APIError, status: HTTPResponse.Status? = nil) -> Response {
        let status = status ?? HTTPResponse.Status(code: error.httpStatus)
        return (try? json(error, status: status)) ?? Response(status: status)
    }

    /// The same but ending the connection, for a request whose rest is not worth reading.
    static func closing(_ error: APIError, status: HTTPResponse.Status) -> Response {
        Response.error(error, status: status).endingConnection()
    }

    /// The same as the last of its connection.
    func endingConnection() -> Response {
        var response = self
        response.headers[.connection] = "close"
        let body = response.body
        response.body = ResponseBody(contentLength: body.contentLength) { writer in
            try await body.write(writer)
            throw ConnectionEnds()
        }
        return response
    }

    /// One JSON value a line, each sent at once; an ``APIError`` as the last line when the values end with an error.
    ///
    /// An empty line after every `heartbeat` tells the follower that the node is alive, and tells us whether the follower is. When it
    /// closes its connection, or the server stops, the stream of values is cancelled.
    ///
    /// The connection ends with the reply, because what watches for its end cannot give it back (Hummingbird, `RequestBody`). The reply
    /// says so, or a client would use it for its next request and find it closed under its hands.
    ///
    /// - Parameters:
    ///   - losesOld: Whether a follower that does not read may lose old news. Otherwise its stream ends there.
    ///   - admission: How often it is asked whether the follower still may; an error ends the stream.
    ///   - showing: What the follower sees of each value; nil for nothing, an error for the end.
    ///   - hiding: What he is told of an error.
    static func lines<Value: Encodable & Sendable>(
        of values: AsyncThrowingStream<Value, any Error>, to request: Request, heartbeat: Duration, losesOld: Bool = true,
        admission: (interval: Duration, isGiven: @Sendable () async throws(APIError) -> Void),
        showing: @escaping @Sendable (Value) async throws -> Value?, hiding: @escaping @Sendable (any Error) -> any Error
    ) -> Response {
        Response(
            status: .ok, headers: [.contentType: "application/x-ndjson", .cacheControl: "no-store", .connection: "close"],
            body: ResponseBody { writer in
                try await request.body.consumeWithCancellationOnInboundClose { _ in
                    // A follower that does not read loses old news, never the newest, and costs no more memory than this.
                    let (lines, continuation) = AsyncStream.makeStream(
                        of: ByteBuffer.self, bufferingPolicy: losesOld ? .bufferingNewest(64) : .bufferingOldest(64))
                    try await withThrowingTaskGroup(of: Void.self) { group in
                        group.addTask { await send(values, to: continuation, losesOld: losesOld, showing: showing, hiding: hiding) }
                        group.addTask {
                            for await _ in ticks(every: admission.interval) {
                                do throws(APIError) { try await admission.isGiven() } catch {
                                    if let line = try? line(error) { continuation.yield(line) }
                                    continuation.finish()
                                    return
                                }
                            }
                        }
                        group.addTask { for await _ in ticks(every: heartbeat) { continuation.yield(ByteBuffer(string: "\n")) } }
                        group.addTask {
                            try await gracefulShutdown()
                            continuation.finish()
                        }
                        defer { group.cancelAll() }
                        for await line in lines { try await writer.write(line) }
                    }
                }
                try await writer.finish(nil)
            })
    }

    private static func send<Value: Encodable & Sendable>(
        _ values: AsyncThrowingStream<Value, any Error>, to lines: AsyncStream<ByteBuffer>.Continuation, losesOld: Bool,
        showing: (Value) async throws -> Value?, hiding: (any Error) -> any Error
    ) async {
        defer { lines.finish() }
        do {
            for try await value in values {
                guard let seen = try await showing(value) else { continue }
                if case .dropped = lines.yield(try line(seen)), !losesOld { return }
            }
        } catch is CancellationError {
            return
        } catch {
            let error = hiding(error)
            if let line = try? line(error as? APIError ?? APIError(.failed, String(describing: error))) { lines.yield(line) }
        }
    }

    private static func line(_ value: some Encodable) throws -> ByteBuffer {
        var buffer = ByteBuffer(bytes: try APICoding.encoder.encode(value))
        buffer.writeString("\n")
        return buffer
    }
}

/// Ends a connection after its last reply was written.
struct ConnectionEnds: Error {}

/// A request that is refused with a status of HTTP's own.
struct RefusedRequest: Error {
    var error: APIError
    var status: HTTPResponse.Status
    var closes = false
}

extension Request {
    /// Reads the whole body and decodes it.
    ///
    /// - Parameter isStrict: Whether what the description does not know is refused, rather than passed over.
    /// - Throws: ``RefusedRequest`` when the body is too long or does not arrive in time, ``APIError`` when it is not understood.
    func decode<Value: Described>(_ type: Value.Type, upTo limit: (byteCount: Int, time: Duration), isStrict: Bool) async throws -> Value {
        let buffer = try await bytes(upTo: limit)
        do {
            // What is no JSON at all is the decoder's to refuse.
            if isStrict, let request = try? JSONSerialization.jsonObject(with: Data(buffer: buffer)),
                let mistake = type.schema.mistake(in: request)
            {
                throw APIError(.invalid, "Invalid request: \(mistake).")
            }
            return try APICoding.decoder.decode(type, from: buffer)
        } catch let error as DecodingError {
            throw APIError(.invalid, "Invalid request: \(error.sentence).")
        }
    }

    private func bytes(upTo limit: (byteCount: Int, time: Duration)) async throws -> ByteBuffer {
        let body = body
        // A small body has already arrived, so no other thread needs to wake up for it.
        let buffer = try await withTimeout(limit.time, startsInline: true) { try await Self.read(body, upTo: limit.byteCount) }
        guard let buffer else {
            throw RefusedRequest(
                error: APIError(.timeout, "The request body did not arrive within \(limit.time.components.seconds) seconds."),
                status: .requestTimeout, closes: true)
        }
        return buffer
    }

    /// What is too long is still read for a while and dropped: a client that sends when its connection is reset never sees why.
    private static func read(_ body: RequestBody, upTo limit: Int) async throws -> ByteBuffer {
        var buffer = ByteBuffer()
        var count = 0
        for try await part in body {
            count += part.readableBytes
            if count <= limit {
                buffer.writeImmutableBuffer(part)
            } else {
                buffer = ByteBuffer()
            }
            if count > mostThatIsRead { throw tooLong(limit, closes: true) }
        }
        guard count <= limit else { throw tooLong(limit, closes: false) }
        return buffer
    }

    private static let mostThatIsRead = 128 << 20

    private static func tooLong(_ limit: Int, closes: Bool) -> RefusedRequest {
        RefusedRequest(
            error: APIError(
                .invalid,
                "The request body is too large: the limit is \(limit >> 20 > 0 ? "\(limit >> 20) MiB" : "\(limit >> 10) KiB")."
            ),
            status: .contentTooLarge, closes: closes)
    }
}
