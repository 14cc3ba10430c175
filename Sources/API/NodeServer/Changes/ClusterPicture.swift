import ClusterAPI
import ClusterModel
import Foundation

/// The latest data of each source.
struct ClusterPicture: Sendable {
    var cluster: ClusterStatusReport
    var nodes: [NodeName: NodeStatus]
    var machines: [VMName: VMStatus]
    var disks: [DiskID: SharedDiskStatus]
    var tasks: [UUID: ClusterTask]
    var load: [NodeName: NodeLoad]
    /// Those that are kept, the oldest first.
    var events: [ClusterEvent]
    var delayed: [ClusterChanges.Delay] = []

    /// For somebody who knows nothing yet.
    var whole: ClusterChanges {
        ClusterChanges(
            cluster: cluster, nodes: nodes.values.sorted { $0.name < $1.name },
            machines: machines.values.sorted { $0.machine.name < $1.machine.name },
            disks: disks.values.sorted { $0.id < $1.id }, tasks: tasks.values.sorted { $0.startedAt > $1.startedAt },
            load: load.values.sorted { $0.node < $1.node }, events: events, delayed: Self.some(delayed))
    }

    /// What is different from before; nil when nothing is.
    func changes(since old: ClusterPicture) -> ClusterChanges? {
        let lastEvent = old.events.last?.id ?? 0
        let gone = ClusterChanges.Gone(
            machines: Self.gone(old.machines, machines), disks: Self.gone(old.disks, disks), tasks: Self.gone(old.tasks, tasks))
        let changes = ClusterChanges(
            cluster: cluster == old.cluster ? nil : cluster, nodes: Self.different(old.nodes, nodes),
            machines: Self.different(old.machines, machines), disks: Self.different(old.disks, disks),
            tasks: Self.different(old.tasks, tasks), load: Self.different(old.load, load),
            events: Self.some(events.filter { $0.id > lastEvent }), gone: gone == ClusterChanges.Gone() ? nil : gone,
            delayed: delayed == old.delayed ? nil : delayed)
        return changes == ClusterChanges() ? nil : changes
    }

    /// The same for somebody who sees some machines only.
    func narrowed(to sight: MachineSight) -> ClusterPicture? {
        guard let cluster = cluster.narrowed(to: sight) else { return nil }
        return ClusterPicture(
            cluster: cluster, nodes: nodes.compactMapValues { $0.narrowed(to: sight) },
            machines: machines.compactMapValues { $0.narrowed(to: sight) }, disks: disks.compactMapValues { $0.narrowed(to: sight) },
            tasks: tasks.compactMapValues { $0.narrowed(to: sight) }, load: load.compactMapValues { $0.narrowed(to: sight) },
            events: events.compactMap { $0.narrowed(to: sight) }, delayed: delayed)
    }

    private static func different<Key: Comparable, Value: Equatable>(_ old: [Key: Value], _ new: [Key: Value]) -> [Value]? {
        old == new ? nil : some(new.filter { old[$0.key] != $0.value }.sorted { $0.key < $1.key }.map(\.value))
    }
    private static func gone<Key: Comparable, Value>(_ old: [Key: Value], _ new: [Key: Value]) -> [Key]? {
        some(old.keys.filter { new[$0] == nil }.sorted())
    }
    private static func some<Value>(_ values: [Value]) -> [Value]? { values.isEmpty ? nil : values }
}
