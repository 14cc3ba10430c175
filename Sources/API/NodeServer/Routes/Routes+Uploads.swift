import ClusterAPI
import Executors
import Foundation
import Hummingbird
import HummingbirdCore
import NIOCore
import NIOFoundationEssentialsCompat
import Synchronization

/// Files that are sent to this node.
extension Routes {
    /// Handed on at once. Connections bring much less at a time.
    private static let pieceByteCount = 1 << 20

    func addUploadRoutes(to router: Router<APIContext>) {
        register(Endpoints.addToUpload.description, router) { request, scope in
            try .json(try await receive(request.body, of: try scope.call.uuid("id"), from: try scope.call.number("from"), scope))
        }
    }

    /// Takes the body as it comes, however long that takes, unless it stands still or its sender may no more.
    private func receive(
        _ body: RequestBody, of id: UUID, from start: UInt64, _ scope: RequestScope
    ) async throws -> FileUpload {
        let sign = SignOfLife()
        do {
            return try await race {
                var offset = start
                var piece = ByteBuffer()
                for try await part in body {
                    sign.at.withLock { $0 = .now }
                    piece.writeImmutableBuffer(part)
                    guard piece.readableBytes >= Self.pieceByteCount else { continue }
                    try await node.call(Endpoints.addToUpload, id, offset, body: BinaryContent(Data(buffer: piece)))
                    offset += UInt64(piece.readableBytes)
                    piece.clear()
                }
                return try await node.call(Endpoints.addToUpload, id, offset, body: BinaryContent(Data(buffer: piece)))
            } against: {
                for await _ in ticks(every: limits.admission) {
                    _ = try await scope.stillAdmitted()
                    guard sign.at.withLock({ .now - $0 }) < limits.body else {
                        throw APIError(
                            .timeout, "No data was received for \(limits.body.components.seconds) seconds. Resume the upload.")
                    }
                }
                return nil
            }
        } catch let error as APIError {
            // The rest is not worth reading.
            throw RefusedRequest(error: error, status: .init(code: error.httpStatus), closes: true)
        }
    }
}

/// When something of a body came last.
private final class SignOfLife: Sendable {
    let at = Mutex(ContinuousClock.now)
}
