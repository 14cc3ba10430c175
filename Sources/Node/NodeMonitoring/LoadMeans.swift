import ClusterAPI
import ClusterModel
import Foundation

/// The means of what was measured within one step of ``LoadArchive/fine``.
struct LoadMeans: Sendable {
    /// In the place of an identifier: the node itself.
    static let node = UUID(uuid: (0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0))
    let step: Int
    private var sums: [UUID: (count: Double, values: [Double])] = [:]

    init(at time: Date) { step = LoadArchive.fine.step(at: time) }

    mutating func add(_ account: LoadAccount) {
        add([account.load.cpu, Double(account.load.memoryUsedBytes)], of: Self.node)
        let ids = Dictionary(account.last.machines.map { ($0.definition.name, $0.definition.id) }) { first, _ in first }
        for load in account.load.machines {
            guard let id = ids[load.name] else { continue }
            add(
                [
                    load.cpu, Double(load.readBytesPerSecond) + Double(load.writeBytesPerSecond),
                    Double(load.receivedBytesPerSecond) + Double(load.sentBytesPerSecond),
                ], of: id)
        }
    }

    mutating func add(_ values: [Double], of id: UUID) {
        let before = sums[id] ?? (0, Array(repeating: 0, count: values.count))
        sums[id] = (before.count + 1, zip(before.values, values).map { $0 + $1 })
    }

    var values: [UUID: [Double]] { sums.mapValues { sum in sum.values.map { $0 / sum.count } } }
}

extension ClusterState {
    /// What is taken by now: the room of each volume, and the memory of machines that are to run, in bytes. Every node knows it.
    var taken: [UUID: [Double]] {
        var taken: [UUID: [Double]] = [:]
        for disk in disks.values {
            guard case .clusterSharedVolume(let id, _) = disk.use else { continue }
            let machines = machines.values.flatMap(\.machine.namedExtents).filter { $0.extent.disk == disk.id }
            let images = (images ?? [:]).values.filter { $0.extent.disk == disk.id }
            taken[id] = [Double(machines.reduce(0) { $0 + $1.extent.byteCount } + images.reduce(0) { $0 + $1.extent.byteCount })]
        }
        if let identity {
            taken[identity.id] = [
                Double(machines.values.filter { $0.desired == .running }.reduce(0) { $0 + $1.machine.definition.memoryMiB }) * 1_048_576
            ]
        }
        return taken
    }
}
