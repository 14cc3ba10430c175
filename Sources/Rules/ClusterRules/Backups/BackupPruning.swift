import ClusterModel
import Foundation

/// A backup, as far as retention looks at it.
public struct PrunableBackup: Hashable, Sendable {
    /// restic's snapshot ID.
    public var id: String
    /// The UUID of the VM or the cluster that was backed up.
    public var subject: UUID
    /// When the backup was made.
    public var madeAt: WallTime
    /// The ID of the cluster that made it, or ``BackupPlanRecord/unknownOwner``.
    public var owner: String

    /// Describes a backup; `owner` is nil if the backup does not name its cluster.
    public init(id: String, subject: UUID, madeAt: WallTime, owner: UUID?) {
        self.id = id
        self.subject = subject
        self.madeAt = madeAt
        self.owner = owner?.uuidString ?? BackupPlanRecord.unknownOwner
    }
}

extension BackupPlanRecord {
    /// The owners whose backups the plan prunes besides those of its own cluster.
    public var effectiveAdoptedOwners: [String] { adoptedOwners ?? [Self.unknownOwner] }

    /// All owners whose backups the plan prunes.
    public func owners(with cluster: UUID) -> Set<String> { Set(effectiveAdoptedOwners + [cluster.uuidString]) }

    /// Lets the plan prune the backups of the owners of `backups`.
    public mutating func adopt(_ backups: [PrunableBackup]) { adoptedOwners = Set(effectiveAdoptedOwners + backups.map(\.owner)).sorted() }

    /// The IDs of the backups that the plan deletes. It deletes only backups that `cluster` has made or the plan has adopted.
    ///
    /// - Parameters:
    ///   - backups: The backups that carry the name of this plan.
    ///   - keep: The retention, if it is not the plan's.
    ///   - cluster: The ID of this cluster.
    ///   - now: The current time.
    ///   - offset: The time zone of the plan.
    public func expired(
        _ backups: [PrunableBackup], keep: BackupRetention? = nil, of cluster: UUID, at now: WallTime, _ offset: ClockOffset
    ) -> Set<String> {
        guard plan.isAppendOnly != true else { return [] }
        let owners = owners(with: cluster)
        let series = Dictionary(grouping: backups.filter { owners.contains($0.owner) }, by: \.subject).values
        return Set(series.flatMap { own in (keep ?? plan.keep).expired(own.map(\.madeAt), at: now, offset).map { own[$0].id } })
    }

    /// The same for the run a day from now, which adds a backup of each VM in `machines`.
    public func expiredTomorrow(
        _ backups: [PrunableBackup], backingUp machines: [UUID], of cluster: UUID, at now: WallTime, _ offset: ClockOffset
    ) -> Set<String> {
        let tomorrow = WallTime(milliseconds: now.rawValue + DailyTime.day)
        let added = machines.map { PrunableBackup(id: "", subject: $0, madeAt: tomorrow, owner: cluster) }
        return expired(backups + added, of: cluster, at: tomorrow, offset)
    }
}

extension RepositoryCheck {
    /// A repository with at most this many pack files (about 2 GiB) is read completely after each run.
    private static let smallPackCount = 128

    /// Whether a run that ends at `now` checks the repository. A damaged or small one is checked after each run, a large one after 12 hours.
    public static func isDue(after last: RepositoryCheck?, at now: WallTime) -> Bool {
        guard let last, last.hasPassed, last.part != nil else { return true }
        return now.rawValue - last.at.rawValue > 12 * 3_600_000 || last.at.isAhead(of: now)
    }

    /// The part of the data that the next check reads; nil for all of it.
    public static func nextPart(after last: RepositoryCheck?, packCount: Int) -> Int? {
        packCount <= smallPackCount ? nil : (last?.part ?? 0) % partCount + 1
    }
}
