import ClusterModel

/// An endpoint and its handler in a component.
///
/// A component lists its routes in a static table, so the endpoints of a node are known without a running node.
public struct Route<Component: Sendable>: Sendable {
    /// The endpoint that the route handles.
    public let endpoint: EndpointDescription
    private let handler: @Sendable (Component, APICall<any Sendable>) async throws -> any Sendable

    /// Creates a route whose types are checked only at run time. Prefer the typed initializers.
    public init(
        untyped endpoint: EndpointDescription, handler: @escaping @Sendable (Component, APICall<any Sendable>) async throws -> any Sendable
    ) {
        self.endpoint = endpoint
        self.handler = handler
    }

    /// Handles an endpoint that returns a value.
    public init<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, handler: @escaping @Sendable (Component, APICall<Body>) async throws -> Reply
    ) {
        self.init(untyped: endpoint.description) { try await handler($0, $1.with(body: $1.endpoint.cast($1.body, to: Body.self))) }
    }

    /// Handles an endpoint that returns no content.
    public init<Body>(_ endpoint: Endpoint<Body, NoContent>, handler: @escaping @Sendable (Component, APICall<Body>) async throws -> Void) {
        self.init(endpoint) { component, call -> NoContent in
            try await handler(component, call)
            return NoContent()
        }
    }

    /// Handles an endpoint that streams values.
    public init<Value>(
        streaming endpoint: Endpoint<NoContent, Value>,
        handler: @escaping @Sendable (Component, APICall<NoContent>) async throws -> AsyncThrowingStream<Value, any Error>
    ) {
        self.init(untyped: endpoint.description) { try await handler($0, $1.with(body: NoContent())) }
    }

    /// Handles the WebSocket endpoints for the screen and serial port of a VM.
    public static func channels(
        _ open: @escaping @Sendable (Component, MachineChannelKind, VMName, _ isPassedOn: Bool) async throws -> any MachineChannel
    ) -> [Route] {
        MachineChannelKind.allCases.map { kind in
            Route(untyped: kind.endpoint) { try await open($0, kind, $1.name(), $1.endpoint.cast($1.body, to: Bool.self)) }
        }
    }

    /// Includes the routes of a subcomponent.
    ///
    /// - Parameter part: Returns the subcomponent for each request, or throws if it is not available.
    public static func group<Part>(_ routes: [Route<Part>], _ part: @escaping @Sendable (Component) throws -> Part) -> [Route] {
        routes.map { route in Route(untyped: route.endpoint) { try await route.handler(part($0), $1) } }
    }

    /// Runs the handler.
    public func handle<Body, Reply: Sendable>(_ call: APICall<Body>, in component: Component) async throws -> Reply {
        endpoint.cast(try await handler(component, call.with(body: call.body as any Sendable)), to: Reply.self)
    }
}

extension EndpointDescription {
    /// Restores the type of a request or reply. The typed initializers of ``Route`` and ``Endpoint`` guarantee that it matches.
    func cast<Value>(_ value: any Sendable, to _: Value.Type) -> Value {
        guard let typed = value as? Value else { preconditionFailure("\(self) uses \(Value.self), not \(type(of: value))") }
        return typed
    }
}
