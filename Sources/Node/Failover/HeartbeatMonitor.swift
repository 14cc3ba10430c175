import ClusterModel
import ClusterRules
import Executors
import Foundation
import Heartbeat
import Logging
import Membership
import NodeContext
import NodeStorage
import SCSI
import SharedDisks
import Watchdog

/// Reads the storage heartbeats of the other nodes. Every node does so, because any node can become the leader. Times are on ``BootClock``.
actor HeartbeatMonitor: StorageHeartbeats {
    /// Up to this size, a cluster notices a failure before a heartbeat can time out, so heartbeats are read all the time. In a larger one it is
    /// early enough to start when Corosync is late.
    private static let largestAlwaysWatched = 7

    private let context: ClusterContext
    private let storage: StorageAccess
    private let peerLease: PeerLeaseRenewal
    private let logger: Logger
    private var plan = HeartbeatPlan()
    /// The nodes whose heartbeats are being read on each volume.
    private var watched: [DiskID: [NodeID]] = [:]
    private var observations: [DiskID: [NodeID: HeartbeatObservation]] = [:]
    /// The volumes that have a task.
    private var active: Set<DiskID> = []

    init(context: ClusterContext, storage: StorageAccess, peerLease: PeerLeaseRenewal, logger: Logger) {
        self.peerLease = peerLease
        self.context = context
        self.storage = storage
        self.logger = logger
    }

    /// Runs until it is cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            for await _ in ticks(every: HeartbeatTiming.interval, startsNow: true) {
                let view = await context.engine.view
                if let view, view.isRingInDoubt { group.addTask { await self.peerLease.renewIfNeeded(in: view.state) } }
                watched = nodesToWatch(in: view)
                observations = observations.filter { watched[$0.key] != nil }
                for disk in watched.keys where active.insert(disk).inserted { group.addTask { await self.watch(disk) } }
            }
        }
    }

    private func nodesToWatch(in view: ClusterMember.View?) -> [DiskID: [NodeID]] {
        guard let own = context.member?.nodeID, let view else { return [:] }
        let nodes = view.state.nodes
        let isSuspicious = view.isRingInDoubt
        var result: [DiskID: [NodeID]] = [:]
        for (node, disks) in plan.volumes(in: view.state) where node != own && nodes[node]?.presence.isHarmless == false {
            let isMissing = nodes[node]?.presence == .lost || !view.standing.ring.contains(node)
            guard nodes.count <= Self.largestAlwaysWatched || isSuspicious || isMissing else { continue }
            for disk in disks { result[disk, default: []].append(node) }
        }
        return result
    }

    private func watch(_ disk: DiskID) async {
        defer { active.remove(disk) }
        let isBackend = await context.engine.view?.state.backends?[disk] != nil
        var timeout = HeartbeatTimeout(usesKernelDisks: storage.usesKernelDisks, isBackend: isBackend)
        while watched[disk] != nil, let state = await context.engine.view?.state {
            let start = BootClock.now
            await read(disk, timeout: timeout.current)
            let duration = BootClock.now - start
            timeout.noteRound(took: duration)
            let delay = HeartbeatSchedule.readDelay(
                after: duration, at: WallTime(Date()), observations: (observations[disk] ?? [:]).values, in: state)
            guard await pause(about: delay, tolerance: .milliseconds(2)) else { return }
        }
    }

    private func read(_ disk: DiskID, timeout: Duration) async {
        guard storage.usesKernelDisks(for: disk), let device = await storage.connectedDisk(disk) else {
            return await read(disk, through: nil, timeout: timeout)
        }
        await device.transport.withPathFallback(to: device.lun, every: HeartbeatTiming.interval) {
            await self.read(disk, through: nil, timeout: timeout)
        } fallback: { path in
            await self.read(disk, through: path, timeout: timeout)
        }
    }

    /// - Parameter path: nil for the path that the guests use.
    private func read(_ disk: DiskID, through path: (any SCSITransport)?, timeout: Duration) async {
        guard let nodes = watched[disk] else { return }
        do {
            let sectors = try await sectors(on: disk, through: path, timeout: timeout)
            let readAt = BootClock.now
            let heartbeats = try await sectors.heartbeats(of: nodes)
            let completedAt = BootClock.now
            let known = observations[disk] ?? [:]
            observations[disk] = nodes.reduce(into: [:]) { updated, node in
                var observation = known[node] ?? HeartbeatObservation(heartbeats[node], readAt: readAt, completedAt: completedAt)
                // A later read may have overtaken this one.
                if readAt > observation.readAt { observation.update(heartbeats[node], readAt: readAt, completedAt: completedAt) }
                updated[node] = observation
            }
        } catch {
            // The session reports its own failures. A heartbeat that cannot be read neither advances nor times out.
            logger.debug("storage heartbeats cannot be read", metadata: ["disk": "\(disk)", "error": "\(error)"])
        }
    }

    private func sectors(on id: DiskID, through path: (any SCSITransport)? = nil, timeout: Duration) async throws -> HeartbeatSectors {
        guard let cluster = context.member?.clusterID, var disk = await storage.connectedDisk(id) else {
            throw NoWayToVolumes("This node cannot access the disk \(id).")
        }
        disk.transport = path ?? disk.transport
        return HeartbeatSectors(on: disk, cluster: cluster, timeout: timeout)
    }

    /// The volumes of a node's heartbeat.
    func volumes(of node: NodeID, in state: ClusterState) -> [DiskID] { plan.volumes(in: state)[node]?.sorted() ?? [] }

    /// One observation for each of these volumes; nil where nothing was read.
    func observations(of node: NodeID, on disks: [DiskID]) -> [HeartbeatObservation?] { disks.map { observations[$0]?[node] } }

    /// Waits until the lease of a node that has just been fenced has expired, so that its guests have stopped.
    ///
    /// - Throws: `CancellationError`.
    func awaitLeaseEnd(of node: NodeID, in state: ClusterState) async throws {
        let (fencedAt, disks) = (BootClock.now, volumes(of: node, in: state))
        _ = await disks.mapAtOnce { await self.read($0, timeout: .seconds(1)) }
        let remaining = HeartbeatObservation.leaseEnd(fencedAt: fencedAt, observations(of: node, on: disks), in: state) - BootClock.now
        if remaining > .zero { try await Task.sleep(for: remaining) }
    }

    /// Makes sure that all volumes carry the request that a node stop feeding its watchdog.
    ///
    /// - Returns: Whether all of them carried it already.
    func requestReset(of node: NodeID, loss: UInt64, in state: ClusterState) async throws -> Bool {
        var wasThere = true
        for disk in state.volumes.keys.sorted() {
            let sectors = try await sectors(on: disk, timeout: DiskPatience.question)
            guard try await sectors.resetRequest(of: node) != loss else { continue }
            try await sectors.requestReset(of: node, loss: loss)
            wasThere = false
        }
        return wasThere
    }
}

extension ClusterMember.View {
    fileprivate var isRingInDoubt: Bool { isCorosyncLate || !standing.isCurrent }
}
