import ClusterAPI
import ClusterModel

extension UserService {
    /// The endpoints that this component handles.
    package static let routes: [Route<UserService>] = [
        Route(Endpoints.users) { service, _ in try await service.users() },
        Route(Endpoints.setUser) { try await $0.setUser($1.name("user"), $1.body, expecting: $1.revision) },
        Route(Endpoints.removeUser) { try await $0.removeUser($1.name("user")) },
        Route(Endpoints.setSecondFactor) { try await $0.setSecondFactor(of: $1.name("user"), $1.body) },
        Route(Endpoints.removeSecondFactor) { try await $0.removeSecondFactor(of: $1.name("user")) },
        Route(Endpoints.makeAccessToken) { try await $0.makeAccessToken(of: $1.name("user"), $1.body) },
        Route(Endpoints.removeAccessToken) { try await $0.removeAccessToken($1.name("label"), of: $1.name("user")) },
        Route(Endpoints.signOn) { service, _ in try await service.signOn() },
        Route(Endpoints.setSignOn) { try await $0.setSignOn($1.body) },
        Route(Endpoints.directory) { service, _ in await service.directory() },
        Route(Endpoints.setDirectory) { try await $0.setDirectory($1.body, expecting: $1.revision) },
        Route(Endpoints.removeDirectory) { service, _ in try await service.removeDirectory() },
        Route(Endpoints.testDirectory) { try await $0.testDirectory($1.body) },
        Route(Endpoints.hashGuestPassword) { try await $0.hashGuestPassword($1.body) },
        Route(Endpoints.doors) { service, _ in try await service.doors() },
    ]
}
