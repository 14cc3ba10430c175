import ByteStreams
import ClusterAPI
import ClusterModel
import Hummingbird
import HummingbirdCore
import Logging

/// A machine's screen and serial port, as WebSockets.
extension Routes {
    func addChannelRoutes(to router: Router<APIContext>) {
        for (kind, endpoint) in MachineChannelKind.allCases.map({ ($0, $0.endpoint) }) + [(.screen, Endpoints.screenPreview.description)] {
            served.add(endpoint)
            router.on(RouterPath(endpoint.path), method: .get) { request, context in try await open(kind, at: endpoint, request, context) }
        }
    }

    /// What is refused is refused before the WebSocket is there, with a status and a reason as with every other call.
    private func open(
        _ kind: MachineChannelKind, at endpoint: EndpointDescription, _ request: Request, _ context: APIContext
    ) async throws -> Response {
        let head = request.head
        let caller = try await admit(head, context, to: endpoint)
        try OriginCheck.require(request)
        guard let handshake = WebSocketHandshake(request) else { return WebSocketHandshake.missing }
        let name: VMName = try context.call(endpoint, by: caller).name()
        let isPassedOn = request.uri.queryParameters.has(PassedOn.parameter[...])
        let session: ChannelSession
        do {
            let channel = try await node.openChannel(kind, of: name, isPassedOn: isPassedOn)
            let isPreview = endpoint.path == Endpoints.screenPreview.description.path
            session = ChannelSession(isPreview ? ViewOnlyChannel(channel) : channel)
        } catch {
            throw caller.visible(error)
        }

        audit(endpoint, context, by: caller, isForwarded: isPassedOn, outcome: .success(101))
        let (logger, start) = (context.logger, ContinuousClock.now)
        let about: Logger.Metadata = ["vm": "\(name)", "caller": "\(caller)"]
        logger.info("\(kind) opened", metadata: about)
        return try await handshake.accept(on: context.channel, ping: limits.ping) { viewer in
            let closing = await session.run(
                over: viewer,
                admission: (limits.admission, { () async throws(APIError) in _ = try await admit(head, context, to: endpoint) }))
            let how: Logger.Metadata = [
                "code": "\(closing?.code ?? 0)", "reason": "\(closing?.reason ?? "")", "took": "\(ContinuousClock.now - start)",
            ]
            logger.info("\(kind) closed", metadata: about.merging(how) { $1 })
        }
    }
}
