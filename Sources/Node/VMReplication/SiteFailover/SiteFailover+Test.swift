import ClusterAPI
import ClusterModel
import ClusterRules
import NodeContext
import VMRuntime

/// Test failover: copies of recovery points that run in an isolated network.
extension SiteFailover {
    func startTest(_ request: SiteFailoverRequest) async throws -> [SiteFailoverResult] {
        let selected = try await select(request, role: .replica) { request.point != nil && $0.machine.hasJournal }
        let state = try await currentState()
        let skipped = selected.compactMap { entry -> SiteFailoverResult? in
            guard request.vms.names == nil, let reason = PeerVerdict(for: entry, report: nil, force: false, in: state).skipReason else {
                return nil
            }
            return SiteFailoverResult(vm: entry.name, problem: reason, isSkipped: true)
        }
        let entries = selected.filter { entry in !skipped.contains { $0.vm == entry.name } }
        return try await startInOrder(createCopies(of: entries, point: request.point, checksFailover: request.force != true)) + skipped
    }

    /// Creates stopped test copies, and returns one result for each replica in the same order. A result names the copy if it exists.
    ///
    /// - Parameter checksFailover: Whether a replica that could not start in a real failover gets a problem instead of a copy.
    func createCopies(
        of entries: [ClusterMachine], point: String?, checksFailover: Bool = true
    ) async throws -> [SiteFailoverResult] {
        var state = try await currentState()
        if let tested = entries.first(where: { TestCopy.copy(of: $0, in: state) != nil })?.name {
            throw error(.refused, "\(tested) already has a test copy. Remove it with: apus replica test \(tested) --stop")
        }
        let inspection = await inspect(entries, point: point)
        let facts = await SiteFailoverForecast(runtime: runtime).nodeFacts(in: state)
        let placement = state.testPlacement(of: inspection.vms, facts: facts, checksFailover: checksFailover)
        let ready = inspection.vms.filter { placement.nodes[$0.name] != nil }
        let names = Dictionary(zip(ready.map(\.name), TestCopy.names(for: ready.map(\.machine.definition), in: state))) { $1 }
        if !ready.isEmpty { try await createNetwork(in: state) }
        let created = await CancelableBatches.run(ready, size: Self.concurrency, name: \.name) { batch in
            await perform(.createCopy, on: batch) { step, entry in
                (step.point, step.copyName) = (point, names[entry.name])
            }
        }
        state = try await currentState(with: created, in: .test)
        var results = Dictionary(zip(ready.map(\.name), created)) { $1 }
        for (entry, copy) in zip(ready, created) where copy.problem == nil {
            guard let host = placement.nodes[entry.name] else { continue }
            do throws(APIError) {
                _ = try await service.setPolicy(of: copy.vm, TestCopy.policy(of: entry, on: host, in: state))
            } catch { results[entry.name]?.problem = error.message }
        }
        try await removeUnusedNetwork()
        return zip(entries, inspection.results).map { entry, found in
            results[entry.name] ?? SiteFailoverResult(vm: entry.name, problem: found.problem ?? placement.problems[entry.name])
        }
    }

    func stopTest(_ request: SiteFailoverRequest) async throws -> [SiteFailoverResult] {
        try await removeCopies(select(request, role: .test))
    }

    /// Deletes test copies, which are specified in start order, and then the test network if no VM uses it.
    func removeCopies(_ copies: [ClusterMachine]) async throws -> [SiteFailoverResult] {
        var results: [SiteFailoverResult] = []
        // Deleting a VM before those that depend on it would raise warnings.
        for copy in copies.reversed() { results += await perform(.removeCopy, on: [copy]) }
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
