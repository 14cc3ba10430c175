import ClusterModel
import ClusterRules
import Executors
import Logging
import NodeContext

/// Checks the volumes for low space, few free extents, grown LUNs and takeovers. The coordinator records each new warning as an event.
package actor VolumeMonitor: NodeComponent {
    package nonisolated let environment: NodeEnvironment
    private let storage: StorageAccess
    private var found: [DiskID: [VolumeWarning]] = [:]
    /// The labels of the volumes that are overcommitted.
    private var overcommitted: Set<String> = []
    /// The new owners of the volumes that the cluster has lost.
    private var foreignOwners: [DiskID: VolumeOwner] = [:]
    /// Every node tracks the warnings, so that a new coordinator does not repeat them.
    private var conditions = ConditionFilter()
    private let clock = SystemClock()
    /// When the volumes were last read, and the log index at that time.
    private var lastCheck: (time: ContinuousClock.Instant, index: UInt64)?

    package init(environment: NodeEnvironment, storage: StorageAccess) {
        self.environment = environment
        self.storage = storage
    }

    /// The results of the last check.
    package var problems: [ProtectionProblem] {
        found.values.joined().sorted { $0.description < $1.description }.map { warning in
            // A full volume pauses no VM unless it is overcommitted.
            let isHarmless = warning.severity == .warning && !overcommitted.contains(warning.volume)
            var problem = ProtectionProblem(.storage, isHarmless ? .ok : warning.severity, warning.description, remedy: "")
            problem.volumes = [warning.volume]
            return problem
        }
    }

    /// Runs until it is cancelled. It checks once a minute, and after a configuration change while there are warnings.
    package func run() async {
        conditions.beginTakeover(at: clock.now)
        for await _ in ticks(every: .seconds(5)) {
            guard gate.mayStart, let state = await registry.state, state.destroyedAt == nil else { continue }
            var owners: [DiskID: VolumeOwner] = [:]
            for disk in state.volumes.keys { owners[disk] = await storage.foreignOwner(of: disk) }
            defer { foreignOwners = owners }
            if owners == foreignOwners, let lastCheck, ContinuousClock.now - lastCheck.time < .seconds(60),
                found.values.allSatisfy(\.isEmpty) || lastCheck.index == state.appliedIndex
            {
                continue
            }
            lastCheck = (.now, state.appliedIndex)
            found = found.filter { state.disks[$0.key] != nil }
            for (disk, label) in state.volumes {
                do { try await check(disk, in: state) } catch {
                    logger.info("cannot check a volume", metadata: ["volume": "\(label)", "error": "\(error)"])
                }
            }
        }
    }

    private func check(_ disk: DiskID, in state: ClusterState) async throws {
        let status = state.annotatedWithUsage(try await storage.currentStatus(of: disk))
        if let label = state.volumes[disk] {
            if status.provisionedByteCount ?? 0 > status.byteCount { overcommitted.insert(label) } else { overcommitted.remove(label) }
        }
        var warnings = VolumeWarning.all(for: status)
        if let owner = await storage.foreignOwner(of: disk), let label = await registry.state?.volumes[disk] {
            warnings = [.lost(volume: label, to: owner)]
        }
        for warning in warnings {
            let note = EventNote(node: nil, severity: .warning, cause: nil, sentence: warning.description)
            guard conditions.isNew(note, in: state, at: clock.now) else { continue }
            if peers.isCoordinator { try await registry.settle(.noteEvent(note: note), requestedBy: nil) { _ in true } }
            conditions.markReported(note, in: state, at: clock.now)
        }
        found[disk] = warnings
    }
}
