import ClusterAPI
import ClusterModel
import Hummingbird

extension Routes {
    func addVolumeRoutes(to router: Router<APIContext>) {
        let operations = node.volumes
        order(Endpoints.growVolume, router) { request, _ in
            try await operations.growVolume(request)
        } title: { request, _ in
            "Growing volume \(request.volume)"
        }
        order(Endpoints.drainVolume, router) { request, _ in
            try await operations.drainVolume(request)
        } title: { request, _ in
            "Draining volume \(request.volume)"
        }
        on(Endpoints.resumeVolume, router) { request, _ in try await operations.resumeVolume(request) }
        on(Endpoints.removeVolume, router) { request, _ in try await operations.removeVolume(request) }
        on(Endpoints.performVolumeStep, router) { request, _ in try await operations.performVolumeStep(request) }
    }
}
