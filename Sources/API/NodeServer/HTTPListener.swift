import Foundation
import HTTPTypes
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import ServiceLifecycle

/// Serves a router on one address.
///
/// It replaces Hummingbird's `Application`, which wakes the process every second to update a cached `Date` header.
struct HTTPListener {
    private static let serverName = "apus"

    let router: Router<APIContext>
    let server: HTTPServerBuilder
    let address: BindAddress
    /// nil for no limit.
    var connectionLimit: Int?
    let logger: Logger

    /// A request turned out to be malformed after its response had begun. The connection closes without a second response.
    private struct MalformedRequest: Error {}

    /// Runs until a graceful shutdown or cancellation.
    ///
    /// - Throws: `IOError` if the address cannot be used, and `ServiceGroupError` if the listening channel closes by itself.
    func run(onListening: @escaping @Sendable (any Channel) async -> Void) async throws {
        let (routes, logger) = (router.buildResponder(), logger)
        let configuration = ServerConfiguration(
            address: address, serverName: Self.serverName,
            availableConnectionsDelegate: connectionLimit.map { MaximumAvailableConnections.maximum($0, logger: logger) })
        let service = try server.buildServer(
            configuration: configuration, eventLoopGroup: MultiThreadedEventLoopGroup.singleton, logger: logger,
            responder: { (request, writer: consuming ResponseWriter, channel) in
                let response = try await Self.response(to: request, on: channel, from: routes, logger: logger)
                do { try await writer.write(response: response.head, body: response.body) } catch is HTTPParserError {
                    throw MalformedRequest()
                }
            }, onServerRunning: onListening)
        try await ServiceGroup(services: [service], logger: logger).run()
    }

    /// - Throws: `HTTPParserError`, to which the server responds with status 400.
    private static func response(
        to request: Request, on channel: any Channel, from routes: some HTTPResponder<APIContext>, logger: Logger
    ) async throws -> Response {
        var logger = logger
        logger[metadataKey: "hb.request.id"] = .stringConvertible(RequestID())
        var response = Response(status: .internalServerError)
        do {
            response = try await routes.respond(to: request, context: APIContext(source: .init(channel: channel, logger: logger)))
        } catch let error where !(error is HTTPParserError) {
            logger.debug("a request ended without a response", metadata: ["error": "\(error)"])
        }
        response.headers[.date] = httpDate(time(nil))
        response.headers[.server] = serverName
        return response
    }

    /// Formats a time as in RFC 9110, section 5.6.7. The service never leaves the C locale, so the names are English.
    static func httpDate(_ time: time_t) -> String {
        var (time, fields) = (time, tm())
        gmtime_r(&time, &fields)
        return String(unsafeUninitializedCapacity: 40) { buffer in
            buffer.withMemoryRebound(to: CChar.self) { text in
                text.baseAddress.map { strftime($0, text.count, "%a, %d %b %Y %H:%M:%S GMT", &fields) } ?? 0
            }
        }
    }
}
