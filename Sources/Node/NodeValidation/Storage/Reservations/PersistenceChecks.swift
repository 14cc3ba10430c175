import ClusterModel
import Validation

/// What survives a new login. Restarting the target is nothing that a test may do; what the array says it would keep then is told.
enum PersistenceTests: TestFamily {
    static let tests = [
        NodeTest(
            StorageCatalogue.persistence,
            .eachDisk { disk, context in try await ReservationStage.with([disk], context) { try await carryOut($0) } })
    ]

    private static func carryOut(_ stage: ReservationStage) async throws -> TestOutcome {
        guard let disk = stage.disks.first else { return TestOutcome() }
        var outcome = TestOutcome()
        for (index, holder) in stage.parties.enumerated() {
            guard holder.hasOwnSession else {
                let capabilities = index == 0 ? try await stage.single(.capabilities, by: holder) : nil
                outcome = outcome + judge(withoutLogin: holder, capabilities: capabilities, on: disk)
                continue
            }
            let witness = stage.parties[(index + 1) % stage.parties.count]
            let prepared = try await stage.perform(ReservationScript([[.init(holder, .register)], [.init(holder, .reserve)]]))
            guard prepared.allSatisfy(\.isAsExpected) else { return outcome + ScriptJudge.judge(prepared, on: stage.disks, .reserve) }
            let capabilities = try await stage.single(.capabilities, by: holder)
            _ = try await stage.single(.drop, by: holder)
            let lookAfterDrop = try await stage.single(.look, by: witness)
            let strangerWrite = try await stage.single(.write, by: witness)
            _ = try await stage.single(.login, by: holder)
            let writeAfterLogin = try await stage.single(.write, by: holder)
            let evidence = PersistenceEvidence(
                holder: holder, witness: witness, capabilities: capabilities, lookAfterDrop: lookAfterDrop, strangerWrite: strangerWrite,
                writeAfterLogin: writeAfterLogin, adoption: try await stage.single(.adopt, by: holder),
                lookAfterAdoption: try await stage.single(.look, by: holder), writeAfterAdoption: try await stage.single(.write, by: holder)
            )
            outcome = outcome + judge(evidence, on: disk, tellsPower: index == 0)
            _ = try await stage.single(.unregister, by: holder)
        }
        return outcome
    }

    /// - Parameter tellsPower: Whether what the array says of its own restart is told too; once is enough.
    static func judge(_ evidence: PersistenceEvidence, on disk: DiskID, tellsPower: Bool = true) -> TestOutcome {
        var findings = [session(evidence, disk)]
        if findings[0].verdict != .failure { findings.append(login(evidence, disk)) }
        if tellsPower { findings.append(power(evidence.capabilities, disk)) }
        let fails = findings.contains { $0.verdict == .failure }
        return TestOutcome(findings, headline: fails ? "disk \(disk) loses reservations when a session drops" : nil)
    }

    /// Of a node whose session others need, too.
    ///
    /// - Parameter capabilities: nil when what the array says of its own restart is told already.
    static func judge(withoutLogin party: ReservationParty, capabilities: ReservationAnswer?, on disk: DiskID) -> TestOutcome {
        TestOutcome(
            [
                .notApplicable(
                    .disk(disk, node: party.node),
                    """
                    A new login was not tested: \(party.node) accesses the disk through its kernel, and all workloads on the node \
                    share one session.
                    """
                )
            ] + (capabilities.map { [power($0, disk)] } ?? []))
    }

    /// A node that only lost its session must stay protected: it is not dead, and others must not write.
    private static func session(_ evidence: PersistenceEvidence, _ disk: DiskID) -> ValidationFinding {
        let (holder, other) = (evidence.holder, evidence.witness)
        let subject = FindingSubject.disk(disk, node: other.node)
        let look = evidence.lookAfterDrop
        let cure = """
            The array drops registrations when a session ends. Look for an option that keeps them, or update its firmware. Do not use \
            the disk for a cluster until this test passes.
            """
        guard look.result == .done else {
            return .failure(subject, "\(other.node) could not read the keys and the reservation. \(look.words)")
        }
        guard look.keys.contains(holder.key), look.holder == holder.key else {
            return .failure(
                subject,
                """
                When the session of \(holder.node) dropped, the disk lost its \
                \(look.keys.contains(holder.key) ? "reservation" : "key"). Other nodes can write while \(holder.node) reconnects.
                """,
                cure: cure)
        }
        guard evidence.strangerWrite.isRefusal else {
            return .failure(
                subject,
                evidence.strangerWrite.result == .done
                    ? """
                    When the session of \(holder.node) dropped, \(other.node) was able to write although it was not registered and \
                    the disk was reserved.
                    """
                    : "\(other.node) could not write, but not because of a reservation. \(evidence.strangerWrite.words)",
                cure: cure)
        }
        return .pass(
            subject,
            "The key and the reservation of \(holder.node) persisted when its session dropped, and prevented \(other.node) from writing.")
    }

    private static func login(_ evidence: PersistenceEvidence, _ disk: DiskID) -> ValidationFinding {
        let node = evidence.holder.node
        let subject = FindingSubject.disk(disk, node: node)
        guard evidence.adoption.result == .done else {
            return .failure(
                subject,
                "After a new login, \(node) could not take over the registration of its previous session. \(evidence.adoption.words)")
        }
        guard evidence.lookAfterAdoption.keys == [evidence.holder.key], evidence.lookAfterAdoption.holder == evidence.holder.key,
            evidence.writeAfterAdoption.result == .done
        else {
            return .failure(
                subject,
                "After a new login, \(node) took over the registration of its previous session, but it does not hold the disk as before. "
                    + evidence.writeAfterAdoption.words)
        }
        let survives = evidence.writeAfterLogin.result == .done
        return .pass(
            subject,
            survives
                ? "After a new login, \(node) was still registered."
                : """
                The disk binds registrations to the session. After a new login, \(node) had to register again and took over its \
                previous reservation.
                """,
            figures: [
                Figure("Registration after a new login", survives ? "kept" : "bound to the session"),
                Figure("Takeover of the last session", evidence.adoption.milliseconds, .milliseconds),
            ])
    }

    private static func power(_ answer: ReservationAnswer, _ disk: DiskID) -> ValidationFinding {
        let name = "Can keep registrations over a restart of the array"
        guard answer.result == .done, let canPersist = answer.canPersist else {
            return .warning(
                .disk(disk), "The disk does not report whether registrations persist when the array restarts. \(answer.words)",
                cure: "Check the manual of the array. After the array restarts, make sure that no fenced node is still running."
            )
        }
        guard !canPersist else {
            return .pass(
                .disk(disk), "The array can keep registrations across a restart. Apus does not rely on this.",
                figures: [Figure(name, "yes")])
        }
        return .warning(
            .disk(disk),
            "The array loses all registrations when it restarts. Apus registers its nodes again, but until then a fenced node could write.",
            cure: """
                Use an array that supports persistence through power loss (APTPL). Otherwise, make sure after each restart of the \
                array that no fenced node is still running.
                """,
            figures: [Figure(name, "no")])
    }
}

/// What a disk made of a holder whose session broke and that logged in again.
struct PersistenceEvidence: Hashable, Sendable {
    var holder: ReservationParty
    var witness: ReservationParty
    var capabilities: ReservationAnswer
    /// What the other node read and could do while the holder had no session.
    var lookAfterDrop: ReservationAnswer
    var strangerWrite: ReservationAnswer
    /// The holder after its new login: a write before it did anything else, then after it took over what its last session left.
    var writeAfterLogin: ReservationAnswer
    var adoption: ReservationAnswer
    var lookAfterAdoption: ReservationAnswer
    var writeAfterAdoption: ReservationAnswer
}

extension ReservationAnswer {
    var isRefusal: Bool { result == .conflict || result == .preempted }
}
