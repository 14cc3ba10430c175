import ClusterModel
import Executors
import Logging
import NodeContext

/// Returns the freed space of Ceph volumes to their pools while this node is the coordinator (decision 0097).
///
/// Each volume has its own task, so a stalled one delays no other.
package actor SpaceReclaimer: NodeComponent {
    package nonisolated let environment: NodeEnvironment
    private let storage: StorageAccess
    private var active: Set<DiskID> = []

    package init(environment: NodeEnvironment, storage: StorageAccess) { (self.environment, self.storage) = (environment, storage) }

    private nonisolated var isResponsible: Bool { gate.mayStart && peers.isCoordinator }

    /// Runs until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            while await pause(about: .seconds(1)) {
                guard isResponsible, let pending = await registry.state?.pendingDiscards else { continue }
                for disk in Set(pending.map(\.disk)) where active.insert(disk).inserted { group.addTask { await self.reclaim(disk) } }
            }
        }
    }

    private func reclaim(_ disk: DiskID) async {
        defer { active.remove(disk) }
        do {
            while isResponsible, try await storage.discardFreedSpace(on: disk, in: registry, while: { self.isResponsible }) {}
        } catch {
            guard !Task.isCancelled else { return }
            logger.warning("failed to return freed space to Ceph, will retry", metadata: ["disk": "\(disk)", "error": "\(error)"])
            await pause(for: .seconds(10))
        }
    }
}
