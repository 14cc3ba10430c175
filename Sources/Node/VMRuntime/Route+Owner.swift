import ClusterAPI
import ClusterModel
import NodeClient
import NodeContext

/// A component with endpoints that run on the node that owns a VM.
package protocol OwnerRouting: NodeComponent {
    /// Returns a client of the node that owns a VM; nil if this node owns it.
    func remoteOwner(of name: VMName) async throws(APIError) -> NodeClient?
}

extension Route where Component: OwnerRouting {
    /// Handles an endpoint on the node that owns the VM in its path. Other nodes forward the request to the owner.
    ///
    /// - Parameter action: Completes the error "n1 cannot …" on a node without quorum; nil if the request needs no quorum.
    package static func forwarded<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, needsQuorumTo action: String? = nil,
        handler: @escaping @Sendable (Component, APICall<Body>) async throws -> Reply
    ) -> Route {
        Route(endpoint) { component, call -> Reply in
            let name: VMName = try call.name()
            // The owner trusts this node, so a parameter must not be able to change the forwarded path.
            if let invalid = call.parameters.first(where: { $0.wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9._-]*/) == nil }) {
                throw APIError(.invalid, "\"\(invalid)\" is not a valid name. Use letters, digits and hyphens.")
            }
            if let action { try await component.requireQuorum(to: action) }
            guard let owner = try await component.remoteOwner(of: name) else { return try await handler(component, call) }
            return try await owner.send(endpoint, call.parameters, body: call.body)
        }
    }

    /// Handles an endpoint that returns no content on the node that owns the VM.
    package static func forwarded<Body>(
        _ endpoint: Endpoint<Body, NoContent>, needsQuorumTo action: String? = nil,
        handler: @escaping @Sendable (Component, APICall<Body>) async throws -> Void
    ) -> Route {
        forwarded(endpoint, needsQuorumTo: action) { component, call -> NoContent in
            try await handler(component, call)
            return NoContent()
        }
    }
}

extension Route where Component == MachineService {
    /// Like ``forwarded(_:needsQuorumTo:handler:)``, for a handler that uses the controller of the VM.
    static func onOwner<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, needsQuorumTo action: String? = nil,
        handler: @escaping @Sendable (MachineService, any ManagedVM, APICall<Body>) async throws -> Reply
    ) -> Route {
        forwarded(endpoint, needsQuorumTo: action) { service, call -> Reply in
            try await handler(service, service.controller(of: call.name()), call)
        }
    }

    /// Handles an endpoint that returns no content with the controller of the VM.
    static func onOwner<Body>(
        _ endpoint: Endpoint<Body, NoContent>, needsQuorumTo action: String? = nil,
        handler: @escaping @Sendable (MachineService, any ManagedVM, APICall<Body>) async throws -> Void
    ) -> Route {
        forwarded(endpoint, needsQuorumTo: action) { service, call -> Void in
            try await handler(service, service.controller(of: call.name()), call)
        }
    }

    /// Handles an endpoint with the controller of the VM, and replies with the status that the VM has afterward.
    static func onOwner<Body>(
        withStatus endpoint: Endpoint<Body, VMStatus>, needsQuorumTo action: String? = nil,
        handler: @escaping @Sendable (MachineService, any ManagedVM, APICall<Body>) async throws -> Void
    ) -> Route {
        onOwner(endpoint, needsQuorumTo: action) { service, vm, call -> VMStatus in
            try await handler(service, vm, call)
            return try await service.machine(call.name())
        }
    }
}
