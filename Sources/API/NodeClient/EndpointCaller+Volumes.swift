import ClusterAPI
import ClusterModel

/// The client side of ``VolumeOperations``.
extension NodeClient {
    public func growVolume(_ request: VolumeRequest) async throws(APIError) -> SharedDiskStatus {
        try await call(Endpoints.growVolume, body: request)
    }
    public func drainVolume(_ request: DrainVolumeRequest) async throws(APIError) -> SharedDiskStatus {
        try await call(Endpoints.drainVolume, body: request)
    }
    public func resumeVolume(_ request: VolumeRequest) async throws(APIError) -> SharedDiskStatus {
        try await call(Endpoints.resumeVolume, body: request)
    }
    public func removeVolume(_ request: VolumeRequest) async throws(APIError) {
        _ = try await call(Endpoints.removeVolume, body: request)
    }
    public func performVolumeStep(_ request: VolumeStepRequest) async throws(APIError) {
        _ = try await call(Endpoints.performVolumeStep, body: request)
    }
}
