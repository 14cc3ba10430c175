import ClusterModel
import Foundation

/// How the disks of a stopped VM differ from recovery points or backups. It replaces the dirty bitmaps, which end with QEMU.
public struct ChangeBaseline: Hashable, Sendable, Codable {
    /// The most ranges that are stored for one disk and point.
    static let rangeLimit = 10_000

    private struct Disk: Hashable, Sendable, Codable {
        /// Identifies the disk, whose name can be reused.
        var volume: DiskID
        var offset: UInt64
        var changes: [UUID: [Range<UInt64>]] = [:]
    }

    private var epoch: UInt64
    private var generation: UInt64
    private var disks: [String: Disk] = [:]
    /// The plan of each point that is a backup.
    public private(set) var plans: [UUID: BackupPlanName]?
    /// Set when the VM starts: the dirty bitmap with all later writes.
    public var bitmap: UUID?

    /// Creates a baseline without points.
    ///
    /// - Parameter generation: A number that changes when the other site takes over the VM.
    public init(of machine: VirtualMachine, epoch: UInt64, generation: UInt64) {
        (self.epoch, self.generation) = (epoch, generation)
        for disk in machine.definition.disks {
            disks[disk.name] = machine.extents(of: disk.name).first.map { Disk(volume: $0.disk, offset: $0.byteOffset) }
        }
    }

    /// Whether no guest has run since the baseline was recorded: on this node, on another node or at the other site.
    public func isCurrent(epoch: UInt64?, generation: UInt64?) -> Bool {
        bitmap == nil && epoch == self.epoch && generation == self.generation
    }

    /// Whether the baseline has no points.
    public var isEmpty: Bool { disks.values.allSatisfy(\.changes.isEmpty) }

    /// Whether the changes since a point are known for any disk.
    public func knows(_ point: UUID) -> Bool { disks.values.contains { $0.changes[point] != nil } }

    /// The ranges that were written since each known point.
    public func changes(of disk: String) -> [UUID: [Range<UInt64>]] { disks[disk]?.changes ?? [:] }

    /// The ranges that were written since a point; nil if they are unknown.
    public func changes(of disk: String, since point: UUID?) -> [Range<UInt64>]? { point.flatMap { disks[disk]?.changes[$0] } }

    /// Records the ranges that were written since a point. A very long list is dropped, which costs one comparison.
    public mutating func set(_ ranges: [Range<UInt64>]?, of disk: String, since point: UUID) {
        disks[disk]?.changes[point] = ranges.flatMap { $0.count <= Self.rangeLimit ? $0 : nil }
    }

    /// Records the ranges that were written since a backup. In a very long list, the smallest gaps count as written.
    public mutating func set(_ ranges: [Range<UInt64>], of disk: String, since point: UUID, plan: BackupPlanName) {
        var union = DiskRanges()
        union.insert(ranges, of: disk)
        let exact = union[disk]
        if exact.count > Self.rangeLimit {
            let gaps = zip(exact, exact.dropFirst()).map { $1.lowerBound - $0.upperBound }.sorted()
            union.insert([], of: disk, bridging: gaps[exact.count - Self.rangeLimit - 1])
        }
        set(union[disk], of: disk, since: point)
        plans = (plans ?? [:]).merging([point: plan]) { $1 }
    }

    /// Forgets the backups of a plan, except the parent of its next backup.
    public mutating func removeBackups(of plan: BackupPlanName, except parent: UUID?) {
        for (point, owner) in plans ?? [:] where owner == plan && point != parent {
            plans?[point] = nil
            for disk in disks.keys { disks[disk]?.changes[point] = nil }
        }
    }

    /// Adds the disks that the baseline lacks, with unknown changes.
    public mutating func addDisks(of machine: VirtualMachine) {
        disks.merge(Self(of: machine, epoch: epoch, generation: generation).disks) { known, _ in known }
    }

    /// Forgets the disks that were removed, replaced or reverted.
    public mutating func follow(_ machine: VirtualMachine) {
        let present = Self(of: machine, epoch: epoch, generation: generation).disks
        disks = disks.filter { machine.reverting == nil && present[$0]?.volume == $1.volume && present[$0]?.offset == $1.offset }
    }
}
