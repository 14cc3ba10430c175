/// Calls the endpoints of a node: `NodeClient` over HTTP, and ``RouteTable`` within the node service.
public protocol EndpointCaller: Sendable {
    /// Sends a request with the values of the path parameters, in order.
    func send<Body, Reply>(_ endpoint: Endpoint<Body, Reply>, _ parameters: [String], body: Body) async throws(APIError) -> Reply
}

/// A name, UUID or number in the path of a request.
public typealias PathParameter = CustomStringConvertible & Sendable

extension EndpointCaller {
    /// Calls an endpoint that has no request body. Pass one value for each path parameter.
    @discardableResult
    public func call<Reply>(_ endpoint: Endpoint<NoContent, Reply>, _ parameters: any PathParameter...) async throws(APIError) -> Reply {
        try await send(endpoint, parameters.map { $0.description }, body: NoContent())
    }

    /// Calls an endpoint with a request body. Pass one value for each path parameter.
    @discardableResult
    public func call<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, _ parameters: any PathParameter..., body: Body
    ) async throws(APIError) -> Reply {
        try await send(endpoint, parameters.map { $0.description }, body: body)
    }
}
