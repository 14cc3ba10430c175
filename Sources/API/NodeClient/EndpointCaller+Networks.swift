import ClusterAPI
import ClusterModel

extension NodeClient {
    public func networks() async throws(APIError) -> [NetworkStatus] { try await call(Endpoints.networks) }
    public func setNetwork(_ network: ClusterNetwork) async throws(APIError) -> [NetworkStatus] {
        try await call(Endpoints.setNetwork, body: network)
    }
    public func removeNetwork(_ name: NetworkName) async throws(APIError) -> [NetworkStatus] {
        try await call(Endpoints.removeNetwork, name.rawValue)
    }
    public func changeHostNetwork(_ request: HostNetworkRequest) async throws(APIError) -> HostNetworkReport {
        try await call(Endpoints.changeHostNetwork, body: request)
    }
}
