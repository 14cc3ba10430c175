import ClusterModel
import Foundation

/// The volumes of a backup as they were found again: by their own identifier, so also with another LUN, and on a copy of the disk.
struct FoundVolumes {
    /// By the disk that a volume had when the backup was made.
    private var found: [DiskID: VolumeReading] = [:]
    /// Labels of those that are not there, by the disk that they had.
    private(set) var missing: [DiskID: String] = [:]
    /// What has a name on any volume of the former cluster.
    private let rooms: [String: [VolumeReading.Room]]

    init(_ backup: ClusterBackup, _ readings: [VolumeReading]) {
        var known: Set<UUID> = []
        for disk in backup.disks {
            guard case .clusterSharedVolume(let id, let label) = disk.use else { continue }
            known.insert(id)
            let alike = readings.filter { $0.id == id }
            // Of several copies none is better than the others, unless one is the disk itself.
            if let reading = alike.first(where: { $0.disk == disk.id }) ?? (alike.count == 1 ? alike.first : nil) {
                found[disk.id] = reading
            } else {
                missing[disk.id] = label
            }
        }
        // Also on those that it got since the backup.
        let own = readings.filter { known.contains($0.id) || $0.cluster == backup.cluster.name.rawValue }
        rooms = Dictionary(grouping: own.flatMap(\.rooms), by: \.named.name)
    }

    var readings: [VolumeReading] { found.values.sorted { $0.label < $1.label } }
    var names: [String] { rooms.keys.sorted() }

    func rooms(named name: String) -> [VolumeReading.Room] { rooms[name] ?? [] }
    func volume(formerlyOn disk: DiskID) -> VolumeReading? { found[disk] }

    /// The same place as it is reached now.
    func place(of extent: Extent) -> Extent {
        var extent = extent
        extent.disk = found[extent.disk]?.disk ?? extent.disk
        return extent
    }

    func place(of machine: VirtualMachine) -> VirtualMachine {
        var machine = machine
        machine.extents = machine.extents.mapValues(place)
        machine.moreExtents = machine.moreExtents?.mapValues { $0.map(place) }
        machine.firmwareVariables = machine.firmwareVariables.map(place)
        machine.ownershipSlot.disk = found[machine.ownershipSlot.disk]?.disk ?? machine.ownershipSlot.disk
        machine.moves = machine.moves?.mapValues { DiskMove(extents: $0.extents.map(place), isDone: $0.isDone, encryption: $0.encryption) }
        return machine
    }
}
