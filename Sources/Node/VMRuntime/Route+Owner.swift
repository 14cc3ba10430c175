import ClusterAPI
import ClusterModel
import NodeClient
import NodeContext

extension Route where Component == MachineService {
    /// Handles an endpoint on the node that owns the VM in its path. Other nodes forward the request to the owner.
    ///
    /// - Parameter action: Completes the error "n1 cannot …" on a node without quorum; nil if the request needs no quorum.
    static func onOwner<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, needsQuorumTo action: String? = nil,
        handler: @escaping @Sendable (MachineService, any ManagedVM, APICall<Body>) async throws -> Reply
    ) -> Route {
        Route(endpoint) { service, call -> Reply in
            let name: VMName = try call.name()
            // The owner trusts this node, so a parameter must not be able to change the forwarded path.
            if let invalid = call.parameters.first(where: { $0.wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9._-]*/) == nil }) {
                throw APIError(.invalid, "\"\(invalid)\" is not a valid name. Use letters, digits and hyphens.")
            }
            if let action { try await service.requireQuorum(to: action) }
            if let owner = try await service.remoteOwner(of: name) {
                return try await owner.send(endpoint, call.parameters, body: call.body)
            }
            return try await handler(service, service.controller(of: name), call)
        }
    }

    /// Handles an endpoint that returns no content on the node that owns the VM.
    static func onOwner<Body>(
        _ endpoint: Endpoint<Body, NoContent>, needsQuorumTo action: String? = nil,
        handler: @escaping @Sendable (MachineService, any ManagedVM, APICall<Body>) async throws -> Void
    ) -> Route {
        onOwner(endpoint, needsQuorumTo: action) { service, vm, call -> NoContent in
            try await handler(service, vm, call)
            return NoContent()
        }
    }
}
