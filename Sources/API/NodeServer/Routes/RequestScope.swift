import ClusterAPI
import ClusterModel
import Foundation
import Hummingbird
import Logging
import NIOCore
import Synchronization

/// What the server knows about a request that has passed the access check.
struct RequestScope: Sendable {
    let node: RouteTable
    /// The call without its body, which is decoded later.
    let call: APICall<NoContent>
    let caller: Caller
    let address: CallerAddress
    let logger: Logger
    let body = RequestText()
    /// Throws when the caller may not ask this any more: sessions end, roles change, and nodes are evicted while somebody follows something.
    let stillAdmitted: @Sendable () async throws(APIError) -> Caller
}

/// A request's surroundings: the connection tells who asks.
struct APIContext: RequestContext {
    var coreContext: CoreRequestContextStorage
    let channel: any Channel
    init(source: ApplicationRequestContextSource) {
        coreContext = .init(source: source)
        channel = source.channel
    }
    var address: CallerAddress { CallerAddress(channel.remoteAddress) }

    /// Collects the path parameters and the user for a handler.
    func call(_ endpoint: EndpointDescription, by caller: Caller) -> APICall<NoContent> {
        let user: APIUser? =
            if case .user(let name, let role, let sight) = caller { APIUser(name: name, role: role, sight: sight) } else { nil }
        return APICall(endpoint, endpoint.parameters.map { parameters.value(of: $0, in: endpoint) }, body: NoContent(), user: user)
    }
}

extension Parameters {
    /// A path parameter. The name of a VM, snapshot or image becomes its identifier, so that permissions, tasks and the audit log agree.
    func value(of key: String, in endpoint: EndpointDescription) -> String {
        let text = self.get(key) ?? ""
        let collections = ["/v1/machines/", "/v1/imports/", "/v1/images/"]
        guard key == "snapshot" || key == "name" && collections.contains(where: endpoint.path.hasPrefix) else { return text }
        // The handler reports an invalid name.
        return text.removingPercentEncoding.flatMap { try? VMName($0) }?.rawValue ?? text
    }
}

/// The body that a user with a tag-limited role has sent; nil while it is not decoded.
final class RequestText: Sendable {
    let text = Mutex<String?>("")
    /// The title of the request's task, for the audit log.
    let title = Mutex<String?>(nil)
    /// The object of the request, for the audit log; nil if only the path is known.
    let object = Mutex<String?>(nil)
}
