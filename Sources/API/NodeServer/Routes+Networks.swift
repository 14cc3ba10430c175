import ClusterAPI
import ClusterModel
import Hummingbird

/// The networks for machines.
extension Routes {
    func addNetworkRoutes(to router: Router<APIContext>) {
        let operations = node.replicated.networks
        on(Endpoints.networks, router) { _, _ in try await operations.networks() }
        on(Endpoints.setNetwork, router) { network, _ in try await operations.setNetwork(network) }
        on(Endpoints.removeNetwork, router) { _, path in try await operations.removeNetwork(path.name()) }
        on(Endpoints.changeHostNetwork, router) { request, _ in try await operations.changeHostNetwork(request) }
    }
}
