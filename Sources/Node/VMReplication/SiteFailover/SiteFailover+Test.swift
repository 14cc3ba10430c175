import ClusterAPI
import ClusterModel
import ClusterRules
import NodeContext
import VMRuntime

/// Test failover: copies of recovery points that run in an isolated network.
extension SiteFailover {
    func startTest(_ request: SiteFailoverRequest) async throws -> [SiteFailoverResult] {
        let entries = try await select(request, role: .replica)
        var state = try await currentState()
        if let tested = entries.first(where: { TestCopy.copy(of: $0, in: state) != nil })?.name {
            throw error(.refused, "\(tested) already has a test copy. Remove it with: apus replica test \(tested) --stop")
        }
        guard let host = try await TestCopy.node(for: entries, among: factsOfTakers(in: state), in: state) else {
            throw error(.refused, "No node accepts VMs. See: apus node list")
        }
        try await createNetwork(in: state)
        var results = await performUnlessCanceled(.createCopy, on: entries, point: request.point)
        state = try await currentState(with: results, in: .test)
        for (index, entry) in entries.enumerated() where results[index].problem == nil {
            do throws(APIError) {
                _ = try await service.setPolicy(of: results[index].vm, TestCopy.policy(of: entry, on: host, in: state))
            } catch {
                results[index].problem = error.message
            }
        }
        try await removeUnusedNetwork()
        return try await startInOrder(results)
    }

    func stopTest(_ request: SiteFailoverRequest) async throws -> [SiteFailoverResult] {
        var results: [SiteFailoverResult] = []
        // Deleting a VM before those that depend on it would raise warnings.
        for copy in try await select(request, role: .test).reversed() { results.append(await perform(.removeCopy, on: copy)) }
        try await removeUnusedNetwork(ignoring: results.filter { $0.problem == nil }.map(\.vm))
        return results
    }

    private func createNetwork(in state: ClusterState) async throws {
        let network = TestCopy.network
        guard let existing = state.machineNetworks?[network.name] else {
            return try await registry.settle(.setNetwork(network: network), requestedBy: requester) {
                $0.machineNetworks?[network.name] == network
            }
        }
        guard existing.uplink == nil else {
            throw error(
                .refused,
                "The network \(network.name) has an uplink, so it would not isolate the test copies. Remove it with: apus network remove \(network.name)"
            )
        }
    }

    /// Keeps a network that an administrator has changed, or connected another VM to.
    private func removeUnusedNetwork(ignoring deleted: [VMName] = []) async throws {
        let (state, name) = (try await currentState(), TestCopy.network.name)
        guard state.machineNetworks?[name] == TestCopy.network, state.users(of: name).allSatisfy(deleted.contains) else { return }
        try await registry.settle(.removeNetwork(network: name), requestedBy: requester) { $0.machineNetworks?[name] == nil }
    }
}
