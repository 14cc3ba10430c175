import ClusterModel
import Executors
import Logging
import NodeContext

/// Returns the freed space of Ceph volumes to their pools while this node is the coordinator (decision 0097), and deletes
/// the unused disk files of volumes in a directory (decision 0107).
///
/// Each volume has its own task, so a stalled one delays no other.
package actor SpaceReclaimer: NodeComponent {
    package nonisolated let environment: NodeEnvironment
    private let storage: StorageAccess
    private var active: Set<DiskID> = []
    /// The log index at which the disk files of each local volume were last checked.
    private var checked: [DiskID: UInt64] = [:]

    package init(environment: NodeEnvironment, storage: StorageAccess) { (self.environment, self.storage) = (environment, storage) }

    private nonisolated var isResponsible: Bool { gate.mayStart && peers.isCoordinator }

    /// Runs until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            for await _ in ticks(every: .seconds(1)) {
                guard isResponsible, let state = await registry.state else { continue }
                for disk in Set((state.pendingDiscards ?? []).map(\.disk)) where active.insert(disk).inserted {
                    group.addTask { await self.reclaim(disk) }
                }
                for (disk, backend) in state.backends ?? [:] where backend.local != nil && state.disks[disk] != nil {
                    guard checked[disk] != state.appliedIndex, active.insert(disk).inserted else { continue }
                    group.addTask { await self.deleteFiles(on: disk, at: state.appliedIndex) }
                }
            }
        }
    }

    private func deleteFiles(on disk: DiskID, at index: UInt64) async {
        defer { active.remove(disk) }
        do {
            try await storage.deleteUnusedDiskFiles(on: storage.volume(disk), in: registry)
            checked[disk] = index
        } catch {
            guard !Task.isCancelled else { return }
            logger.info("failed to delete unused disk files, will retry", metadata: ["disk": "\(disk)", "error": "\(error)"])
            await pause(for: .seconds(10))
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
