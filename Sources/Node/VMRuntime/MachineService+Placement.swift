import ClusterAPI

extension MachineService {
    /// The endpoints for the start order and the destination of one VM.
    static let placementRoutes: [Route<MachineService>] = [
        .onOwner(Endpoints.readiness) { _, vm, _ in await ReadinessCheck.run(vm) },
        .onOwner(Endpoints.bestNode, needsQuorumTo: "migrate a VM") { _, vm, _ in try await DestinationSearch.bestNode(vm) },
    ]
}
