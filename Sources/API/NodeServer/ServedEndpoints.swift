import ClusterAPI
import Synchronization

/// The endpoints that have a route. Registering a route adds its endpoint, so no list is maintained by hand.
final class ServedEndpoints: Sendable {
    private let endpoints = Mutex<[String: EndpointDescription]>([:])

    func add(_ endpoint: EndpointDescription) { endpoints.withLock { $0[endpoint.description] = endpoint } }

    /// Sorted by path, then by method in the order GET, POST, DELETE.
    var all: [EndpointDescription] {
        let byMethod = endpoints.withLock { Dictionary(grouping: $0.values, by: \.method) }
        return EndpointDescription.Method.allCases.flatMap { byMethod[$0] ?? [] }.sorted { $0.path < $1.path }
    }
}
