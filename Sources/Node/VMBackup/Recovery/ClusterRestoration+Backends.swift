import ClusterModel
import ClusterRules
import EmulatedDisks
import NodeContext
import NodeStorage

extension ClusterRestoration {
    /// Attaches the local disks of the backup that are still at their paths. Ceph images need a key, which the backup lacks.
    func attachLocalDisks(_ report: @Sendable (String) async -> Void) async throws {
        for (id, summary) in (backup.backends ?? [:]).sorted(by: { $0.key < $1.key }) where summary.kind == .local {
            let state = try await state()
            guard state.backends?[id] == nil, state.localDiskProblem == nil else { continue }
            do {
                guard let found = try await LocalDiskStore.identify(at: summary.location), found.id == id else { continue }
                let backend = DiskBackend.local(LocalDisk(node: environment.configuration.node, path: found.path))
                try await order(.changeVolume(change: .addBackend(disk: id, backend: backend))) { $0.backends?[id] != nil }
                await storage.updateBackends()
                _ = try await storage.awaitBackend(id)
                await report("\(summary.location): attached")
            } catch { await report("Warning: cannot attach \(summary.location): \(error)") }
        }
    }
}
