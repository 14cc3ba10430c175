import ClusterAPI
import ClusterModel
import Foundation

/// The latest reply of each source, and how old it is.
struct SourceReadings {
    typealias Source = ClusterChanges.Source
    /// Stores the reply of one source.
    typealias Update = @Sendable (inout SourceReadings) -> Void

    /// A query that takes longer makes its source delayed. It includes the wait for a node that does not respond.
    static let timeout = Duration.seconds(5)

    private struct Progress {
        var updatedAt: ContinuousClock.Instant?
        var pendingSince: ContinuousClock.Instant?
        var hasFailed = false
    }

    private var cluster: ClusterStatusReport?
    private var nodes: [NodeName: NodeStatus] = [:]
    private var machines: [VMName: VMStatus] = [:]
    private var disks: [DiskID: SharedDiskStatus] = [:]
    private var tasks: [UUID: ClusterTask] = [:]
    private var load: [NodeName: NodeLoad] = [:]
    private var events: [ClusterEvent] = []
    private var progress: [Source: Progress] = [:]
    private let startedAt: ContinuousClock.Instant

    init(at now: ContinuousClock.Instant) { startedAt = now }

    var lastEventID: UInt64 { events.last?.id ?? 0 }

    mutating func begin(_ source: Source, at now: ContinuousClock.Instant) { progress[source, default: Progress()].pendingSince = now }

    /// - Parameter update: nil if the query has failed.
    mutating func end(_ source: Source, with update: Update?, at now: ContinuousClock.Instant) {
        update?(&self)
        progress[source] = Progress(updatedAt: update == nil ? progress[source]?.updatedAt : now, hasFailed: update == nil)
    }

    /// The data for clients; nil until the cluster status is known, and each other source has replied or is delayed.
    func picture(at now: ContinuousClock.Instant) -> ClusterPicture? {
        guard let cluster else { return nil }
        var picture = ClusterPicture(
            cluster: cluster, nodes: nodes, machines: machines, disks: disks, tasks: tasks, load: load, events: events)
        for source in Source.allCases {
            let state = progress[source] ?? Progress()
            guard state.hasFailed || now - (state.pendingSince ?? now) >= Self.timeout else {
                if state.updatedAt == nil { return nil }
                continue
            }
            let age = Int((now - (state.updatedAt ?? startedAt)).components.seconds)
            picture.delayed.append(.init(source: source, ageSeconds: age))
            guard source == .disks else { continue }
            for (id, disk) in disks { picture.disks[id]?.ageSeconds = (disk.ageSeconds ?? 0) + age }
        }
        return picture
    }

    /// Queries one source.
    static func query(_ source: Source, on node: RouteTable, eventsAfter last: UInt64) async throws(APIError) -> Update {
        switch source {
        case .cluster:
            let reply = try await node.call(Endpoints.clusterStatus)
            return { $0.cluster = reply }
        case .nodes:
            let reply = Dictionary(try await node.call(Endpoints.nodes).map { ($0.name, $0) }) { $1 }
            return { $0.nodes = reply }
        case .machines:
            let reply = Dictionary(try await node.call(Endpoints.machines).map { ($0.machine.name, $0) }) { $1 }
            return { $0.machines = reply }
        case .disks:
            let reply = Dictionary(try await node.call(Endpoints.disks).map { ($0.id, $0) }) { $1 }
            return { $0.disks = reply }
        case .tasks:
            let reply = Dictionary(try await node.call(Endpoints.tasks).map { ($0.id, $0) }) { $1 }
            return { $0.tasks = reply }
        case .load:
            let reply = Dictionary(try await node.call(Endpoints.loads).map { ($0.node, $0) }) { $1 }
            return { $0.load = reply }
        case .events:
            let reply = try await node.call(Endpoints.events, last)
            return { $0.events = ($0.events + reply).suffix(ClusterState.historyLimit) }
        }
    }
}
