import ClusterAPI
import Foundation
import NIOCore

/// A message on a site connection: one byte for the kind, four for the length in network order, and the payload.
struct SiteFrame: Sendable {
    enum Kind: UInt8 {
        case json = 1
        case bytes = 2
        /// Shows that the sender is alive.
        case ping = 3
        /// The last frame. Its payload is empty or an `APIError`. The recipient closes the connection.
        case end = 4
    }
    static let headerBytes = 5

    var kind: Kind
    var payload: [UInt8] = []
}

/// Splits a connection into frames, applies back-pressure and detects a dead peer. It runs on the connection's event loop.
final class FrameHandler: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private static let pingSeconds: Int64 = 2
    /// TCP timeouts cannot distinguish a dead peer from one that waits for its disks, so both sides send pings.
    private static let maxSilentSeconds: Int64 = 20
    private static let maxQueuedFrames = 16
    private static let maxQueuedBytes = 1 << 20
    private static let maxErrorCharacters = 2_000

    /// The size limit for incoming frames. It is small until the peer is authenticated.
    var maxPayloadBytes = 64 << 10
    /// The other end, for error messages.
    var peer: String

    private var context: ChannelHandlerContext?
    private var input = ByteBuffer()
    private var frames = CircularBuffer<SiteFrame>()
    private var queuedBytes = 0
    private var isReadHeld = false
    private var reader: EventLoopPromise<SiteFrame>?
    private var writers = CircularBuffer<EventLoopPromise<Void>>()
    private var failure: APIError?
    private var silentSeconds: Int64 = 0
    private var timer: Scheduled<Void>?

    init(peer: String) { self.peer = peer }

    private var closed: APIError { APIError(.unreachable, "The connection to \(peer) was closed.") }
    private var isFull: Bool { frames.count >= Self.maxQueuedFrames || queuedBytes >= Self.maxQueuedBytes }

    // MARK: Operations

    /// Completes the promise with the next frame. If the caller fails the promise first, no frame is lost.
    func receive(_ promise: EventLoopPromise<SiteFrame>) {
        guard reader == nil else { return promise.fail(APIError(.failed, "Two tasks read from the connection to \(peer).")) }
        reader = promise
        promise.futureResult.assumeIsolated().whenComplete { _ in self.reader = nil }
        deliver()
    }

    func send(_ frame: SiteFrame, _ promise: EventLoopPromise<Void>) {
        guard let context, failure == nil else { return promise.fail(failure ?? closed) }
        writers.append(promise)
        // A failed write closes the connection, which fails all writers.
        context.writeAndFlush(encode(frame)).assumeIsolated().whenSuccess { self.writers.popFirst()?.succeed() }
    }

    /// Sends the last frame and lets the peer close. Closing with unread input would reset the connection and lose sent data.
    func finish(_ payload: [UInt8]) {
        guard let context, failure == nil else { return }
        context.writeAndFlush(encode(SiteFrame(kind: .end, payload: payload)), promise: nil)
        discardFrames()
        fail(closed)
    }

    /// Closes the connection, and discards the frames that were not received yet.
    func abort(_ error: APIError?) {
        discardFrames()
        close(error ?? closed)
    }

    private func discardFrames() {
        frames.removeAll()
        queuedBytes = 0
    }

    private func close(_ error: APIError) {
        fail(error)
        context?.close(promise: nil)
    }

    private func fail(_ error: APIError) {
        failure = failure ?? error
        while let writer = writers.popFirst() { writer.fail(error) }
        deliver()
    }

    private func deliver() {
        if let reader, let frame = frames.popFirst() {
            queuedBytes -= frame.payload.count
            reader.succeed(frame)
        } else if let failure {
            reader?.fail(failure)
        }
        guard isReadHeld, !isFull else { return }
        isReadHeld = false
        context?.read()
    }

    private func encode(_ frame: SiteFrame) -> NIOAny {
        var buffer = ByteBufferAllocator().buffer(capacity: SiteFrame.headerBytes + frame.payload.count)
        buffer.writeInteger(frame.kind.rawValue)
        buffer.writeInteger(UInt32(frame.payload.count))
        frame.payload.withUnsafeBytes { _ = buffer.writeBytes($0) }
        return Self.wrapOutboundOut(buffer)
    }

    private func schedulePing() {
        timer = context?.eventLoop.assumeIsolated().scheduleTask(in: .seconds(Self.pingSeconds)) { [self] in
            if !isReadHeld { silentSeconds += Self.pingSeconds }
            guard silentSeconds <= Self.maxSilentSeconds else {
                return close(
                    APIError(.unreachable, "No data arrived from \(peer) for \(Self.maxSilentSeconds) s. Check the link between the sites.")
                )
            }
            if let context, failure == nil, context.channel.isActive, context.channel.isWritable {
                context.writeAndFlush(encode(SiteFrame(kind: .ping)), promise: nil)
            }
            schedulePing()
        }
    }

    /// Decodes the peer's error. Its text reaches terminals and logs, and its code must not end a local session.
    private func remoteError(_ payload: [UInt8]) -> APIError {
        guard let error = try? APICoding.decoder.decode(APIError.self, from: Data(payload)) else { return closed }
        let text = error.message.unicodeScalars.prefix(Self.maxErrorCharacters).map { $0.properties.generalCategory == .control ? " " : $0 }
        return APIError(
            [.signedOut, .codeNeeded, .evicted].contains(error.code) ? .refused : error.code, String(String.UnicodeScalarView(text)))
    }

    // MARK: Pipeline

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        schedulePing()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        timer?.cancel()
        fail(closed)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard failure == nil else { return }
        silentSeconds = 0
        input.writeImmutableBuffer(Self.unwrapInboundIn(data))
        while let code: UInt8 = input.getInteger(at: input.readerIndex), let size: UInt32 = input.getInteger(at: input.readerIndex + 1) {
            guard let kind = SiteFrame.Kind(rawValue: code), size <= maxPayloadBytes else {
                return close(APIError(.invalid, "A message from \(peer) is invalid or larger than \(maxPayloadBytes) bytes."))
            }
            guard let payload = input.getBytes(at: input.readerIndex + SiteFrame.headerBytes, length: Int(size)) else { break }
            input.moveReaderIndex(forwardBy: SiteFrame.headerBytes + payload.count)
            switch kind {
            case .ping: break
            case .end: return close(remoteError(payload))
            case .json, .bytes:
                frames.append(SiteFrame(kind: kind, payload: payload))
                queuedBytes += payload.count
            }
        }
        input.discardReadBytes()
        deliver()
    }

    func read(context: ChannelHandlerContext) {
        if isFull { isReadHeld = true } else { context.read() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        close(APIError(.unreachable, "The connection to \(peer) failed: \(error)."))
    }
}
