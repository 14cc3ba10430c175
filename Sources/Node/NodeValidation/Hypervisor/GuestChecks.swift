import ClusterModel
import NodeHost
import QEMU
import Validation

/// Whether guests start on each node, and move between every two.
enum GuestTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [
        GuestTrialQuestion.self, GuestDoorQuestion.self, GuestStartQuestion.self, GuestMoveQuestion.self, GuestEndQuestion.self,
        GuestCall.self,
    ]
    static let tests = [
        NodeTest(
            HypervisorCatalogue.acceleration,
            .eachNode { node, context in acceleration(node, try await context.ask(GuestTrialQuestion(), of: node)) }),
        NodeTest(HypervisorCatalogue.liveMigration, deadline: .seconds(180), .eachPair { try await GuestJourney($0, .live).outcome() }),
        NodeTest(HypervisorCatalogue.quickMigration, deadline: .seconds(180), .eachPair { try await GuestJourney($0, .quick).outcome() }),
    ]

    /// Whether a guest ran with the node's acceleration.
    static func acceleration(_ node: NodeName, _ evidence: GuestTrialQuestion.Evidence) -> TestOutcome {
        let name = evidence.acceleration == .kvm ? "KVM" : "TCG"
        guard evidence.succeeded else {
            let cure =
                evidence.acceleration == .kvm
                ? "Enable virtualization in the firmware of \(node), and check `dmesg` for errors of kvm_intel or kvm_amd. "
                    + "`apus node list` shows the result of the node's own checks."
                : "Reinstall the Debian package qemu-system-x86 on \(node), and check the kernel log: dmesg."
            return TestOutcome(
                ValidationFinding.failure(
                    .node(node), "A test VM failed to run on \(node) with \(name): \(clause(evidence.reason)).",
                    cure: cure), headline: "VMs do not start on \(node)")
        }
        // Whether emulation is good enough is for hypervisor/emulation to say.
        return TestOutcome(
            ValidationFinding.pass(
                .node(node), "A test VM ran with \(name) and returned the correct result. \(evidence.choice)",
                figures: [Figure("Time", evidence.milliseconds, .milliseconds), Figure("Acceleration", name)]))
    }

    /// The machine that every two nodes of a pair can build.
    struct CommonMachine: Hashable, Sendable {
        var machineType: String
        var cpuModel: String
    }

    /// The newest machine type and the best processor model that both nodes know.
    ///
    /// - Returns: nil when there is none; the tests of machine types and processor models say so.
    static func commonMachine(_ one: NodeInventory, _ other: NodeInventory) -> CommonMachine? {
        let types = one.hypervisor.machineTypes.filter(other.hypervisor.machineTypes.contains)
        let models = Set(one.hypervisor.cpuModels).intersection(other.hypervisor.cpuModels)
        guard let type = types.last(where: { $0.hasPrefix("pc-q35-") }) ?? types.last,
            let model = HypervisorTests.best(models) ?? models.min()
        else { return nil }
        return CommonMachine(machineType: type, cpuModel: model)
    }

    /// Both nodes have nothing in common that a guest could move as.
    static func nothingInCommon(_ one: NodeName, _ other: NodeName) -> TestOutcome {
        TestOutcome(
            ValidationFinding.failure(
                .pair(one, other),
                "\(one) and \(other) have no machine type and CPU model in common, so VMs cannot migrate between them.",
                cure:
                    "Install the same QEMU version on both nodes. See the tests hypervisor/machine-types and hypervisor/processor-baseline."
            ),
            headline: "VMs cannot migrate between \(one) and \(other)")
    }

    /// Pre-flight refused the move before anything was started.
    static func refused(_ from: NodeName, _ to: NodeName, reasons: [String]) -> TestOutcome {
        TestOutcome(
            ValidationFinding.failure(.pair(from, to), reasons.joined(separator: " ")),
            headline: "VMs cannot migrate from \(from) to \(to)")
    }

    /// The guest to be moved did not come up.
    static func didNotStart(_ node: NodeName, towards peer: NodeName, reason: String) -> TestOutcome {
        TestOutcome(
            ValidationFinding.failure(
                .pair(node, peer), "The test VM for the migration did not start on \(node). \(reason)",
                cure: "See the test hypervisor/acceleration, and check the log on \(node): journalctl -u apusd."),
            headline: "VMs do not start on \(node)")
    }

    /// Longer than this somebody who works in the guest notices, and connections to it stall.
    private static let noticedGap = 1_000.0
    /// Numbers that may be missing between the two nodes: what the serial port held when the guest stopped.
    private static let mostAhead = 8

    /// One move in one direction.
    static func move(_ kind: MigrationKind, from: NodeName, to: NodeName, _ evidence: GuestMoveEvidence) -> TestOutcome {
        let subject = FindingSubject.pair(from, to)
        let way = kind == .live ? "live migration" : "quick migration"
        func failed(_ reason: String, cure: String? = nil) -> TestOutcome {
            TestOutcome(
                ValidationFinding.failure(subject, reason, cure: cure, figures: figures(evidence)),
                headline: "\(way) from \(from) to \(to) fails")
        }
        guard evidence.outcome == .completed else {
            return failed(
                "The \(way) of a test VM from \(from) to \(to) failed. \(evidence.message)",
                cure: """
                    Check that the migration network allows TCP from \(from) to \(to) and that both nodes run the same QEMU version. \
                    Then check `journalctl -u apusd` on both nodes.
                    """
            )
        }
        let brokenCure =
            "Do not migrate VMs between \(from) and \(to). Install the same kernel and QEMU versions on both nodes, and test their memory."
        if evidence.hasBrokenMemory {
            return failed("The memory of a test VM was corrupted after migration from \(from) to \(to).", cure: brokenCure)
        }
        guard let ahead = evidence.signsAhead else {
            return failed("A test VM did not respond after migration from \(from) to \(to).", cure: brokenCure)
        }
        guard (0...mostAhead).contains(ahead) else {
            return failed(
                """
                A test VM did not resume where it had stopped after migration from \(from) to \(to): its counter jumped from \
                \(evidence.lastSign ?? 0) to \(evidence.firstSign ?? 0).
                """,
                cure: brokenCure)
        }
        let gap = evidence.gapMilliseconds ?? evidence.blackoutMilliseconds ?? 0
        let sentence = """
            The \(way) took \(time(evidence.totalMilliseconds)). The VM was paused for \(time(evidence.blackoutMilliseconds ?? 0)) and \
            unresponsive for \(time(gap)).
            """
        guard gap > noticedGap else { return TestOutcome(ValidationFinding.pass(subject, sentence, figures: figures(evidence))) }
        return TestOutcome(
            ValidationFinding.warning(
                subject, "A test VM migrated from \(from) to \(to) with noticeable downtime. \(sentence)",
                cure: "See the tests network/latency and network/throughput for the migration network, and check the load on both nodes.",
                figures: figures(evidence)))
    }

    private static func figures(_ evidence: GuestMoveEvidence) -> [Figure] {
        [
            evidence.gapMilliseconds.map { Figure("Gap", $0, .milliseconds) },
            evidence.blackoutMilliseconds.map { Figure("Blackout", $0, .milliseconds) },
            Figure("Total", evidence.totalMilliseconds, .milliseconds),
            Figure("Memory sent", Double(evidence.transferredBytes), .bytes),
        ].compactMap { $0 }
    }

    private static func time(_ milliseconds: Double) -> String {
        let rounded = milliseconds.isFinite ? max(0, min(milliseconds, 1e9)) : 0
        return rounded >= 1_000 ? "\((rounded / 100).rounded() / 10) s" : "\(Int(rounded.rounded())) ms"
    }

    /// Without the full stop that some programs end with.
    private static func clause(_ text: String) -> String { text.hasSuffix(".") ? String(text.dropLast()) : text }
}

/// Starts a guest with the acceleration that the node's machines use, and lets it do a known piece of work.
struct GuestTrialQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// What the node service chose when it started.
        var acceleration: Acceleration
        /// Why: a sentence.
        var choice: String
        var succeeded: Bool
        /// From QEMU's start to the guest's end.
        var milliseconds: Double
        /// Why the guest did not run: a clause, or QEMU's own words.
        var reason: String
    }
    static let name = "guest-trial"

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let host = context.host
        let trial = try await AccelerationProbe.trial(
            of: host.acceleration, user: host.machineUser, deadline: ProbePatience.answer - ProbePatience.command)
        return Evidence(
            acceleration: host.acceleration, choice: host.evidence, succeeded: trial.succeeded, milliseconds: trial.milliseconds,
            reason: trial.reason)
    }
}
