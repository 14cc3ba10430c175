import ClusterModel
import Validation

/// A test of the catalogue as this version carries it out.
struct NodeTest: Sendable {
    /// The steps into which the work is divided, and what is done in each: nodes are asked, and their answers judged.
    enum Work: Sendable {
        /// Judges what every node told of itself at the beginning. Such tests ask nothing more.
        case facts(@Sendable (CollectedFacts) -> TestOutcome)
        /// One step for all nodes and disks together.
        case whole(@Sendable (StepContext) async throws -> TestOutcome)
        case eachNode(@Sendable (NodeName, StepContext) async throws -> TestOutcome)
        /// Each pair that ``NodePairing`` selects, both directions in one step.
        case eachPair(@Sendable (NodePair) async throws -> TestOutcome)
        /// Each shared disk that may be written to, with all nodes taking part.
        case eachDisk(@Sendable (DiskID, StepContext) async throws -> TestOutcome)
        /// Each file share by its mount point, with all nodes taking part.
        case eachShare(@Sendable (String, StepContext) async throws -> TestOutcome)
    }
    let test: ValidationTest
    let work: Work
    /// How long one step may take. A step that takes longer is a failed step, not a failed run. Many times what it takes on a busy machine: a
    /// deadline ends what does not go on at all, and what is slow is judged by its figures.
    let deadline: Duration

    init(_ test: ValidationTest, deadline: Duration = .seconds(90), _ work: Work) {
        self.test = test
        self.work = work
        self.deadline = deadline
    }

    var id: ValidationTestID { test.id }

    func targets(in subject: ValidationSubject) -> [ValidationStep.Target] {
        switch work {
        case .facts, .whole: [.whole]
        case .eachNode: subject.nodes.map { .node($0) }
        case .eachPair: (subject.pairing ?? .all).pairs(of: subject.nodes).map { .pair($0, $1) }
        case .eachDisk: subject.testableDisks.map { .disk($0) }
        case .eachShare: subject.shares.map { .share($0) }
        }
    }

    /// - Throws: ``ProbeFailure`` when a node does not do its part; the runner makes a finding about that node of it.
    func carryOut(_ target: ValidationStep.Target, _ context: StepContext) async throws -> TestOutcome {
        switch (work, target) {
        case (.whole(let work), .whole): try await work(context)
        case (.eachNode(let work), .node(let node)): try await work(node, context)
        case (.eachPair(let work), .pair(let one, let other)): try await work(NodePair(one, other, context))
        case (.eachDisk(let work), .disk(let disk)): try await work(disk, context)
        case (.eachShare(let work), .share(let path)): try await work(path, context)
        default: throw ProbeProblem("\(id) has no step for \(target).")
        }
    }

    /// What the nodes told of themselves means. A node that told nothing has a failure of its own.
    ///
    /// - Returns: nil for a test that has to ask more.
    func judge(_ facts: CollectedFacts) -> TestOutcome? {
        guard case .facts(let judge) = work else { return nil }
        var outcome = facts.answers.isEmpty ? TestOutcome() : judge(facts)
        let silent = facts.subject.nodes.filter { facts.silent[$0] != nil }
        if !silent.isEmpty, outcome.headline == nil {
            outcome.headline = "\(silent.map(\.rawValue).joined(separator: " and ")) did not respond"
        }
        outcome.findings += silent.map { node in
            ValidationFinding.failure(
                .node(node), "\(node) did not report its inventory. \(facts.silent[node] ?? "")",
                cure: "Make sure that the node is powered on and that its service is running: systemctl status apusd.")
        }
        return outcome
    }
}
