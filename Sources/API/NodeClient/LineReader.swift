import AsyncHTTPClient
import ClusterAPI
import Executors
import Foundation
import NIOCore
import NIOFoundationEssentialsCompat

/// Reads a stream of JSON lines.
struct LineReader {
    /// The node sends at least an empty line every two seconds.
    static let longestSilence = Duration.seconds(10)
    private static let maxLineBytes = 1 << 20
    let peer: PeerName

    func values<Value: Decodable & Sendable>(in body: HTTPClientResponse.Body) -> AsyncThrowingStream<Value, any Error> {
        AsyncThrowingStream { continuation in
            // Ends with the stream: whoever stops reading it cancels this task, which ends the request.
            let task = Task {
                do {
                    try await read(body, into: continuation)
                    continuation.finish()
                } catch {
                    continuation.finish(throwing: peer.apiError(for: error, deadline: Self.longestSilence))
                }
            }
            continuation.onTermination = { _ in task.cancel() }
        }
    }

    private func read<Value: Decodable & Sendable>(
        _ body: HTTPClientResponse.Body, into stream: AsyncThrowingStream<Value, any Error>.Continuation
    ) async throws {
        let onSilence = { @Sendable [peer] in
            stream.finish(throwing: APIError(.unreachable, "\(peer) stopped responding. The operation might still be in progress."))
        }
        var timer = SharedTimer(at: .now + Self.longestSilence, onSilence)
        defer { timer.cancel() }
        var unread = ByteBuffer()
        for try await part in body {
            timer.cancel()
            timer = SharedTimer(at: .now + Self.longestSilence, onSilence)
            unread.writeImmutableBuffer(part)
            while let line = Self.nextLine(&unread) { if line.readableBytes > 0 { stream.yield(try Self.value(line)) } }
            unread.discardReadBytes()
            guard unread.readableBytes <= Self.maxLineBytes else {
                throw APIError(.failed, "\(peer) sent a response line that exceeds the size limit.")
            }
        }
    }

    private static func nextLine(_ buffer: inout ByteBuffer) -> ByteBuffer? {
        guard let end = buffer.readableBytesView.firstIndex(of: UInt8(ascii: "\n")) else { return nil }
        let line = buffer.readSlice(length: end - buffer.readerIndex)
        buffer.moveReaderIndex(forwardBy: 1)
        return line
    }

    /// A line is a value or, as the last one, the reason why there are no more.
    private static func value<Value: Decodable>(_ line: ByteBuffer) throws -> Value {
        do {
            return try APICoding.decoder.decode(Value.self, from: line)
        } catch {
            throw (try? APICoding.decoder.decode(APIError.self, from: line)) ?? error
        }
    }
}
