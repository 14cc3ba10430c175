import ClusterModel
import Validation

/// Finds out how many registrations an array stores for one LUN. SCSI has no command that reports the limit.
enum RegistrationLimitTests: TestFamily {
    static let tests = [
        NodeTest(
            StorageCatalogue.registrationLimit,
            .eachDisk { disk, context in
                let sessions = max(2, 16 / max(context.answering.count, 1))
                return try await ReservationStage.with([disk], context, seatsPerNode: sessions) { try await fill(disk, $0) }
            })
    ]

    /// Registers every node, then additional sessions, until the array refuses one.
    private static func fill(_ disk: DiskID, _ stage: ReservationStage) async throws -> TestOutcome {
        guard let reader = stage.parties.first else { return TestOutcome() }
        var refusal: (party: ReservationParty, message: String)?
        for party in stage.parties + stage.seconds where refusal == nil {
            let answer = try await stage.single(.register, by: party)
            if answer.result != .done { refusal = (party, answer.words) }
        }
        let listing = try await stage.single(.look, by: reader)
        guard listing.result == .done else { throw ProbeFailure(node: reader.node, reason: listing.words) }
        return TestOutcome(judge(disk, accepted: listing.keys.count, refusal: refusal))
    }

    static func judge(_ disk: DiskID, accepted: Int, refusal: (party: ReservationParty, message: String)?) -> ValidationFinding {
        guard let refusal else {
            return .pass(.disk(disk), "The array stores at least \(accepted) registrations, enough for all paths of all nodes.")
        }
        let limit = "The array rejected a registration after accepting \(accepted)"
        switch refusal.party.number {
        case 0:
            return ValidationFinding(
                .failure, .disk(disk), reason: "\(limit), so \(refusal.party.node) cannot use the disk. \(refusal.message)")
        // After a reconnect, a node registers its new session before it removes the registration of the old one.
        case 1:
            return ValidationFinding(
                .warning, .disk(disk), reason: "\(limit), which is too few if all nodes reconnect at once. \(refusal.message)")
        default: return .pass(.disk(disk), "\(limit). That is enough for these nodes. Each additional node needs two.")
        }
    }
}
