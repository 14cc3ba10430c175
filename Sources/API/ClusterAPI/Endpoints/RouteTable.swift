import ClusterModel

/// Routes that are bound to their components. The server dispatches requests to it, and can call it like a client.
public struct RouteTable: EndpointCaller {
    private var byEndpoint: [String: Route<Void>] = [:]
    /// Receives the audit records of the server. It must not block.
    public var audit: (@Sendable (AuditRecord) -> Void)?

    /// Binds routes to a component.
    public init<Component>(_ routes: [Route<Component>], of component: Component) { add(routes, of: component) }

    /// Adds the routes of another component. An endpoint can have only one route.
    public mutating func add<Component>(_ routes: [Route<Component>], of component: Component) {
        for route in Route<Void>.group(routes, { _ in component }) {
            let previous = byEndpoint.updateValue(route, forKey: route.endpoint.description)
            precondition(previous == nil, "\(route.endpoint) has two routes")
        }
    }

    /// All routes, in no particular order.
    public var routes: [Route<Void>] { Array(byEndpoint.values) }

    /// Runs the handler of a call.
    public func handle<Body, Reply: Sendable>(_ call: APICall<Body>) async throws(APIError) -> Reply {
        guard let route = byEndpoint[call.endpoint.description] else {
            throw APIError(.notFound, "This node does not support \(call.endpoint).")
        }
        do { return try await route.handle(call, in: ()) } catch { throw error as? APIError ?? APIError(.failed, "\(error)") }
    }

    /// Calls an endpoint of this node without access checks.
    public func send<Body, Reply>(_ endpoint: Endpoint<Body, Reply>, _ parameters: [String], body: Body) async throws(APIError) -> Reply {
        try await handle(APICall(endpoint.description, parameters, body: body))
    }

    /// Opens the screen or serial port of a VM through the routes of ``Route/channels(_:)``.
    public func openChannel(_ kind: MachineChannelKind, of name: VMName, isPassedOn: Bool) async throws(APIError) -> any MachineChannel {
        try await handle(APICall(kind.endpoint, [name.rawValue], body: isPassedOn))
    }
}
