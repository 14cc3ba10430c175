import ClusterModel
import Foundation

/// How the disks of a stopped VM differ from recovery points. It replaces the dirty bitmaps, which end with QEMU.
public struct ReplicaBaseline: Hashable, Sendable, Codable {
    private struct Disk: Hashable, Sendable, Codable {
        /// Identifies the disk, whose name can be reused.
        var volume: DiskID
        var offset: UInt64
        var changes: [UUID: [Range<UInt64>]] = [:]
    }

    private var epoch: UInt64
    private var generation: UInt64
    private var disks: [String: Disk] = [:]
    /// Set when the VM starts: the dirty bitmap with all later writes.
    public var bitmap: UUID?

    /// Creates a baseline without recovery points.
    public init(of machine: VirtualMachine, epoch: UInt64, generation: UInt64) {
        (self.epoch, self.generation) = (epoch, generation)
        for disk in machine.definition.disks {
            disks[disk.name] = machine.extents(of: disk.name).first.map { Disk(volume: $0.disk, offset: $0.byteOffset) }
        }
    }

    /// Whether no guest has run since the baseline was recorded: on this node, on another node or at the other site.
    public func isCurrent(epoch: UInt64?, replication: ReplicationState?) -> Bool {
        bitmap == nil && epoch == self.epoch && replication?.role == .primary && replication?.generation == generation
    }

    /// Whether the changes since a point are known for any disk.
    public func knows(_ point: UUID) -> Bool { disks.values.contains { $0.changes[point] != nil } }

    /// The ranges that were written since each known point.
    public func changes(of disk: String) -> [UUID: [Range<UInt64>]] { disks[disk]?.changes ?? [:] }

    /// The ranges that were written since a point; nil if they are unknown.
    public func changes(of disk: String, since point: UUID?) -> [Range<UInt64>]? { point.flatMap { disks[disk]?.changes[$0] } }

    /// Records the ranges that were written since a point. A very long list is dropped, which costs one comparison.
    public mutating func set(_ ranges: [Range<UInt64>]?, of disk: String, since point: UUID) {
        disks[disk]?.changes[point] = ranges.flatMap { $0.count <= 10_000 ? $0 : nil }
    }

    /// Forgets the disks that were removed, replaced or reverted.
    public mutating func follow(_ machine: VirtualMachine) {
        let present = Self(of: machine, epoch: epoch, generation: generation).disks
        disks = disks.filter { machine.reverting == nil && present[$0]?.volume == $1.volume && present[$0]?.offset == $1.offset }
    }
}
