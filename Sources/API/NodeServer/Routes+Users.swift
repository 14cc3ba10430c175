import ClusterAPI
import Hummingbird

extension Routes {
    /// Who may sign in.
    func addUserRoutes(to router: Router<APIContext>) {
        let operations = node.replicated.users
        on(Endpoints.users, router) { _, _ in try await operations.users() }
        on(Endpoints.setUser, router) { request, path in try await operations.setUser(path.name("user"), request) }
        on(Endpoints.removeUser, router) { _, path in try await operations.removeUser(path.name("user")) }
        on(Endpoints.setSecondFactor, router) { request, path in try await operations.setSecondFactor(of: path.name("user"), request) }
        on(Endpoints.removeSecondFactor, router) { _, path in try await operations.removeSecondFactor(of: path.name("user")) }
        on(Endpoints.makeAccessToken, router) { request, path in try await operations.makeAccessToken(of: path.name("user"), request) }
        on(Endpoints.removeAccessToken, router) { _, path in
            try await operations.removeAccessToken(path.name("label"), of: path.name("user"))
        }
        on(Endpoints.signOn, router) { _, _ in try await operations.signOn() }
        on(Endpoints.setSignOn, router) { request, _ in try await operations.setSignOn(request) }
        on(Endpoints.doors, router) { _, _ in try await operations.doors() }
    }

    /// For whoever keeps a copy of the cluster.
    func addChangeRoutes(to router: Router<APIContext>) {
        let operations = node.monitoring
        on(Endpoints.ownTasks, router) { _, _ in try await operations.ownTasks() }
        on(Endpoints.tasks, router) { _, _ in try await operations.tasks() }
        let feed = feed
        follow(Endpoints.followCluster, router, losesOld: false) { path in await feed.follow(within: path.caller.sight) }
    }
}
