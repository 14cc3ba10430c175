import ClusterModel
import Foundation
import RecoveryPoints

/// What the journal stores with each recovery point.
struct PointMetadata: Codable {
    var version = 1
    /// The definition of the replica, with the names of this site.
    var definition: VMDefinition
    /// See ``ClusterMachine/demotions``.
    var demotions: UInt64?

    init(_ entry: ClusterMachine) { (definition, demotions) = (entry.machine.definition, entry.demotions) }

    init(_ point: StoredPoint) throws { self = try JSONDecoder().decode(Self.self, from: point.metadata) }

    var encoded: Data { get throws { try JSONEncoder().encode(self) } }
}

extension StoredPoint {
    /// Whether the VM has not been a primary at this site since the point was stored.
    func isCurrent(for entry: ClusterMachine) throws -> Bool { try entry.isStandby && PointMetadata(self).demotions == entry.demotions }

    var summary: RecoveryPoint {
        var summary = RecoveryPoint(id: id, capturedAt: capturedAt, receivedAt: receivedAt, isPinned: isPinned)
        summary.isApplicationConsistent = isApplicationConsistent
        return summary
    }
}
