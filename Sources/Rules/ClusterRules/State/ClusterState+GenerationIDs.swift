import ClusterModel
import Foundation

/// VM generation IDs (decision 0074). The log entry that records a rollback also changes the ID, so no crash can separate the two.
extension ClusterState {
    /// Gives a VM a generation ID that it has never had. All nodes derive the same value from the log entry.
    mutating func renewGenerationID(of name: VMName, at place: CommandPlace) {
        guard hasLevel(Self.recoveryLevel), let vm = machines[name] else { return }
        let sources = [identity?.id, vm.machine.definition.id, vm.generationID].compactMap(\.self)
        let halves = [UInt64(1), 2].map { seed in
            var hash = DifferenceHash(from: seed)
            for id in sources { withUnsafeBytes(of: id.uuid) { hash.combine($0) } }
            hash.combine(place.index)
            // A forced quorum can reuse an index.
            hash.combine(UInt64(bitPattern: place.time.rawValue))
            return hash.value.bigEndian
        }
        machines[name]?.generationID = halves.withUnsafeBytes { UUID(uuid: $0.loadUnaligned(as: uuid_t.self)) }
    }

    /// Sets the generation ID of a VM whose disks were not rolled back. A VM from before level 19 has none, and gets a new one.
    mutating func keepGenerationID(_ id: UUID?, of name: VMName, at place: CommandPlace) {
        guard let id else { return renewGenerationID(of: name, at: place) }
        if hasLevel(Self.recoveryLevel) { machines[name]?.generationID = id }
    }
}
