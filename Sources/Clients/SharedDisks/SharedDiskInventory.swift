import ClusterModel
import Executors
import SCSI

/// Every shared disk that one transport reaches.
public struct SharedDiskInventory: Sendable {
    public struct Item: Sendable {
        public var disk: SharedDisk
        public var status: SharedDiskStatus
        /// When the disk first failed to answer in time; nil if it answered this inventory.
        var slowSince: ContinuousClock.Instant?
    }
    /// In ascending order of logical unit numbers.
    public var items: [Item]
    /// Logical units that are there and could not be read, each a sentence.
    public var problems: [String]
    /// Some did not answer in time: worth another look.
    public internal(set) var hasSlowDisks = false

    public var statuses: [SharedDiskStatus] {
        items.map { item in
            var status = item.status
            status.ageSeconds = item.slowSince.map { Int((ContinuousClock.now - $0).components.seconds) }
            return status
        }
    }

    public func disk(_ id: DiskID) -> SharedDisk? { items.first { $0.disk.id == id }?.disk }

    /// Asks the target for its logical units and reads what each carries, side by side. Controllers and the like are left out; a disk that does not
    /// answer becomes a problem and does not hide the others.
    ///
    /// - Parameters:
    ///   - earlier: What was found through the same transport. A disk of it that is slow now is taken to be as it was,
    ///     for as long as ``DiskPatience/change``.
    ///   - wanted: The disks whose current state the caller needs; nil for all. The other disks of `earlier` are not read again.
    public static func take(
        of transport: any SCSITransport, within limit: Duration = DiskPatience.question, knowing earlier: SharedDiskInventory? = nil,
        wanted: Set<DiskID>? = nil, guardedBy volumeGuard: VolumeGuard? = nil
    ) async throws(SharedDiskError) -> SharedDiskInventory {
        let unit = LogicalUnit(transport: transport, lun: .zero, name: transport.name)
        let reply = try await unit.run(.reportLUNs(), until: .now.advanced(by: limit))
        let reported = try unit.parse(ReportedLUNs.init, reply)
        let kept = earlier?.items.filter { $0.slowSince == nil && wanted?.contains($0.disk.id) == false } ?? []
        let found = await reported.luns.mapAtOnce { lun -> Result<Item, SharedDiskError> in
            if let item = kept.first(where: { $0.disk.lun == lun }) { return .success(item) }
            return await look(at: lun, of: transport, within: limit, volumeGuard)
        }
        var inventory = SharedDiskInventory(items: [], problems: [])
        for lun in reported.luns {
            switch found[lun] {
            case .success(let item)?: inventory.items.append(item)
            case .failure(.notADisk)?, nil: continue
            case .failure(.transport(let error))? where error.cause == .transportLost || error.cause == .cancelled: throw .transport(error)
            case .failure(let error)?:
                inventory.problems.append(error.description)
                guard error.isOfTime else { continue }
                inventory.hasSlowDisks = true
                guard var known = earlier?.items.first(where: { $0.disk.lun == lun }) else { continue }
                // The earlier inventory can be days old.
                let since = known.slowSince ?? .now
                known.slowSince = since
                if .now - since < DiskPatience.change { inventory.items.append(known) }
            }
        }
        if reported.unreachableCount > 0 {
            inventory.problems.append(
                "\(transport.name) has \(counted(reported.unreachableCount, "LUN")) that Apus cannot "
                    + "reach, because it does not support addresses longer than two bytes. Assign LUN numbers up to "
                    + "\(LogicalUnitNumber.largest) on the storage array.")
        }
        // A missing disk can have taken the number of one that was not read.
        if !kept.isEmpty, wanted?.isSubset(of: inventory.items.map(\.disk.id)) == false {
            return try await take(of: transport, within: limit, knowing: earlier, guardedBy: volumeGuard)
        }
        inventory.markDoubles()
        return inventory
    }

    private static func look(
        at lun: LogicalUnitNumber, of transport: any SCSITransport, within limit: Duration, _ volumeGuard: VolumeGuard?
    ) async -> Result<Item, SharedDiskError> {
        do throws(SharedDiskError) {
            var disk = try await SharedDisk.attach(lun, of: transport, within: limit)
            disk.volumeGuard = volumeGuard
            return .success(Item(disk: disk, status: try await disk.status()))
        } catch { return .failure(error) }
    }

    /// Two disks with one identity would be taken for each other; neither may be used.
    private mutating func markDoubles() {
        for (id, alike) in Dictionary(grouping: items.indices, by: { items[$0].disk.id }) where alike.count > 1 {
            let numbers = alike.map { "\(items[$0].status.lun)" }.joined(separator: ", ")
            let text = "LUNs \(numbers) report the same identity \(id). Assign a unique identity to each LUN on the storage array"
            problems.append(text + ".")
            for index in alike { items[index].status.content = .damaged(text) }
        }
    }
}
