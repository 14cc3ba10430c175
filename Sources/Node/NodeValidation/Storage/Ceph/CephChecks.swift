import ClusterModel
import ClusterRules
import Validation

/// Checks the Ceph clusters that store volumes.
enum CephChecks: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [
        CephAccessQuestion.self, CephPoolQuestion.self, CephTimeoutsQuestion.self, CephFenceQuestion.self,
    ]
    static let tests = [
        NodeTest(StorageCatalogue.cephAccess, .whole(checkAccess)),
        eachPool(StorageCatalogue.cephPool, ask: { CephPoolQuestion(disk: $0) }, judge: pool),
        eachPool(StorageCatalogue.cephTimeouts, ifUnknown: .warning, ask: { CephTimeoutsQuestion(disk: $0) }, judge: timeouts),
        eachPool(StorageCatalogue.cephFencing, ask: { CephFenceQuestion(disk: $0) }, judge: fencing),
    ]

    private static let unused = TestOutcome.notApplicable("The nodes have no Ceph volume.")

    private static func checkAccess(_ context: StepContext) async throws -> TestOutcome {
        guard context.facts.usesCeph else { return unused }
        let findings = try await context.facts.answers.concurrentMap { node in
            let volumes = node.storage.cephVolumes
            return access(try await context.ask(CephAccessQuestion(disks: volumes.map(\.disk)), of: node.node), to: volumes, on: node.node)
        }
        return .judged(findings.flatMap(\.self)) { "\($0) cannot use Ceph" }
    }

    /// A test that queries one node for each combination of pool and user.
    private static func eachPool<Question: ProbeQuestion>(
        _ test: ValidationTest, ifUnknown verdict: Verdict = .failure, ask question: @escaping @Sendable (DiskID) -> Question,
        judge: @escaping @Sendable (Question.Evidence, FindingSubject) -> [ValidationFinding]
    ) -> NodeTest {
        NodeTest(
            test, deadline: .seconds(180),
            .whole { context in
                guard let node = context.facts.answers.first(where: { !$0.storage.cephVolumes.isEmpty }) else { return unused }
                var seen: Set<[String]> = []
                let pools = node.storage.cephVolumes.filter {
                    seen.insert([$0.pool, $0.summary.user ?? ""] + ($0.summary.monitors ?? [])).inserted
                }
                let findings = try await pools.concurrentMap(atMost: 4) { volume -> [ValidationFinding] in
                    let subject = FindingSubject(item: "pool \(volume.pool)")
                    do {
                        let evidence = try await context.ask(question(volume.disk), of: node.node, within: .seconds(120))
                        return judge(evidence, subject)
                    } catch {
                        try Task.checkCancellation()
                        let cure = "Fix the reported problem, then run this test again."
                        return [ValidationFinding(verdict, subject, reason: "The test did not complete on \(error)", cure: cure)]
                    }
                }
                return TestOutcome(findings.flatMap(\.self))
            })
    }

    // MARK: Verdicts

    static func access(_ evidence: CephAccessQuestion.Evidence, to volumes: [BackendFacts], on node: NodeName) -> [ValidationFinding] {
        if let problem = evidence.libraryProblem { return [.failure(.node(node), problem, cure: "Run on \(node): apt install librbd1")] }
        guard !volumes.isEmpty else {
            return [.pass(.node(node), "\(node) has the Ceph libraries. Its access to the images is checked when it joins.")]
        }
        return volumes.map { volume in
            let (subject, name) = (FindingSubject.node(node, item: volume.label), volume.summary.location)
            guard let image = evidence.images[volume.disk] else { return .failure(subject, "\(node) did not check \(name).") }
            if let problem = image.problem { return .failure(subject, problem) }
            guard image.id == volume.disk else {
                return .failure(
                    subject, "\(name) is not the original image of volume \(volume.label).",
                    cure: "Restore the name of the original image with `rbd rename`.")
            }
            guard image.unsupportedFeatures.isEmpty else {
                return .failure(
                    subject, "\(name) has unsupported features: \(image.unsupportedFeatures.joined(separator: ", ")).",
                    cure: "Run: rbd feature disable \(name) \(image.unsupportedFeatures.joined(separator: " "))")
            }
            return .pass(subject, "\(node) can open \(name) and blocklist its clients.")
        }
    }

    static func pool(_ problems: [BackendProblem], _ subject: FindingSubject) -> [ValidationFinding] {
        guard problems.isEmpty else { return problems.map { ValidationFinding($0, subject) } }
        return [.pass(subject, "The pool is healthy, has free space, and tolerates the failure of one replica.")]
    }

    static func timeouts(_ timeouts: [CephTimeout], _ subject: FindingSubject) -> [ValidationFinding] {
        timeouts.map { timeout in
            let value =
                timeout.seconds.map { "\(timeout.name) is \($0) s." }
                ?? "\(timeout.name) is unknown, because Ceph's configuration database does not set it for all daemons. "
                + "The default is \(timeout.defaultSeconds) s."
            guard !timeout.isShort else { return .pass(subject, value) }
            return .warning(
                subject, "\(value) A long timeout stalls guests and delays a failover when a Ceph host fails.",
                cure: "Run `ceph config set global \(timeout.name) \(timeout.recommendedSeconds)`, and remove any overrides.")
        }
    }

    static func fencing(_ evidence: CephFenceQuestion.Evidence, _ subject: FindingSubject) -> [ValidationFinding] {
        let trial = evidence.trial
        let result: ValidationFinding =
            trial.lateWrites == 0 && trial.overwrittenBlocks == 0
            ? .pass(subject, "The fence took \(trial.fenceMilliseconds) ms, and no write reached the image after it.")
            : .failure(
                subject,
                "A fenced Ceph client completed \(counted(trial.lateWrites, "write")) "
                    + "and overwrote \(counted(trial.overwrittenBlocks, "block")) of its successor.")
        guard let problem = evidence.cleanupProblem else { return [result] }
        let cure = "The node retries automatically. Check the result with `rbd ls`."
        return [result, .warning(subject, "The temporary image is not deleted yet. \(problem)", cure: cure)]
    }
}

extension ValidationFinding {
    /// A critical problem is a failure. Any other problem, including an unknown state, is a warning.
    init(_ problem: BackendProblem, _ subject: FindingSubject) {
        self.init(problem.severity == .critical ? .failure : .warning, subject, reason: problem.message, cure: problem.remedy)
    }
}
