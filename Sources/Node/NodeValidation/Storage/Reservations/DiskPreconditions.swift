import ClusterModel
import Foundation
import SCSI
import Validation

/// Whether anything may be done to a disk, from what it said before anything was done.
enum DiskPreconditions {
    /// What keeps tests from a disk.
    enum Obstacle: Hashable, Sendable {
        case noReservations(DiskID, words: String)
        case foreign(DiskID, keys: [ReservationKey], holder: ReservationKey?)

        var disk: DiskID {
            switch self {
            case .noReservations(let disk, _), .foreign(let disk, _, _): disk
            }
        }
    }

    /// - Parameter grounds: What each seat read.
    /// - Returns: For each disk that must be left alone the reason. Keys of this run are no obstacle, they are removed.
    static func obstacles(_ grounds: [ReservationSeatQuestion.Ground], run: UUID) -> [Obstacle] {
        let disks = grounds.map(\.disk).reduce(into: [DiskID]()) { if !$0.contains($1) { $0.append($1) } }
        return disks.compactMap { disk in
            let views = grounds.filter { $0.disk == disk }
            if let refusal = views.compactMap(\.refusal).first { return .noReservations(disk, words: refusal) }
            let keys = Set(views.flatMap(\.keys)).filter { !$0.belongs(to: run) }.sorted()
            let holder = views.compactMap(\.holder).first { !$0.belongs(to: run) }
            return keys.isEmpty && holder == nil ? nil : .foreign(disk, keys: keys, holder: holder)
        }
    }

    /// - Parameter isFirst: No other test of this run has told of it.
    static func outcome(_ obstacle: Obstacle, isFirst: Bool) -> TestOutcome {
        let disk = obstacle.disk
        switch obstacle {
        case .noReservations(_, let words):
            guard isFirst else {
                return TestOutcome(
                    ValidationFinding.notApplicable(.disk(disk), "The disk does not support SCSI-3 persistent reservations."))
            }
            return TestOutcome(
                ValidationFinding.failure(
                    .disk(disk), "The storage array does not support SCSI-3 persistent reservations on this disk. \(words)",
                    cure: "Enable SCSI-3 persistent reservations for the LUN on the array. A cluster disk requires them."),
                headline: "disk \(disk) does not support SCSI-3 persistent reservations")
        case .foreign(_, let keys, let holder):
            let list = keys.map(\.description).joined(separator: ", ")
            var reason =
                keys.isEmpty
                ? ""
                : """
                \(keys.count == 1 ? "A key" : "\(keys.count) keys") from outside this validation \(keys.count == 1 ? "is" : "are") \
                registered on the disk: \(list).
                """
            if let holder { reason += "\(reason.isEmpty ? "" : " ")The disk is reserved by \(holder)." }
            guard isFirst else { return TestOutcome(ValidationFinding.notApplicable(.disk(disk), "The disk was skipped. \(reason)")) }
            return TestOutcome(
                ValidationFinding.failure(
                    .disk(disk), reason + " The disk was skipped, because validation never removes foreign keys or reservations.",
                    cure: cure(keys + (holder.map { [$0] } ?? []))), headline: "disk \(disk) has foreign registrations or reservations")
        }
    }

    private static func cure(_ keys: [ReservationKey]) -> String {
        if keys.allSatisfy(\.isOfValidation) {
            return """
                Another validation is testing this disk or was killed. Wait for it to finish, or start apusd on the node where it ran \
                to remove its keys.
                """
        }
        if keys.contains(where: \.isOfCluster) {
            return """
                A cluster uses this disk (its keys start with 0x4150). Select another disk, or destroy that cluster first: apus \
                cluster destroy NAME
                """
        }
        return """
            Find out which hosts use the disk, and unmap it from them on the array. If the disk is no longer in use, remove the keys \
            on the array, or from a host with `sg_persist --out --clear`.
            """
    }
}
