import ClusterModel
import Executors
import Foundation
import Logging
import Validation

/// What a run is to do, checked already.
struct ValidationOrder: Sendable {
    var id = UUID()
    /// As the operator wrote them.
    var terms: [String]
    var selection: TestSelection
    var disks: [DiskID]
    /// Besides those named: every shared disk that carries nothing.
    var allEmptyDisks: Bool
    var shares: [String]
    var cluster: ClusterName?
    var hasWitness: Bool
    var requestedBy: String
    var pairing: NodePairing
}

/// Carries out one validation: facts, plan, steps, judging, clean-up, report.
///
/// A node that does not answer is a failed test. Ends soon after its task is cancelled, and always gives back what nodes hold for it.
struct ValidationRunner: Sendable {
    let order: ValidationOrder
    /// In the operator's order.
    let targets: [ValidationTarget]
    let logger: Logger
    /// Keeps the report; returns the path of the page to look at.
    let save: @Sendable (ValidationRun) async throws -> String

    static let inventoryDeadline = Duration.seconds(60)
    static let finishDeadline = Duration.seconds(30)

    typealias Report = @Sendable (ValidationStatus) async -> Void

    func first() -> ValidationStatus {
        ValidationStatus(id: order.id, nodes: targets.map(\.node), tests: order.selection.tests.map { TestProgress($0, steps: 0) })
    }

    /// - Returns: The run, also when it was cancelled.
    func run(_ report: @escaping Report) async -> ValidationRun? {
        let began = (wall: Date(), clock: ContinuousClock.now)
        var status = first()
        func tell() async {
            status.elapsedMilliseconds = Self.milliseconds(since: began.clock)
            await report(status)
        }
        let facts = await collect()
        var ledger = TestLedger(order.selection.tests)
        let context = StepContext(
            run: order.id, facts: facts, targets: Dictionary(targets.map { ($0.node, $0) }, uniquingKeysWith: { first, _ in first }))
        let plan = ValidationPlan(order.selection.tests.compactMap { TestFamilies.tests[$0.id] }, for: facts.subject)
        ledger.begin(plan)
        status.phase = .testing
        status.tests = ledger.progress
        await tell()
        await carryOut(plan, context) { event in
            ledger.take(event)
            status.tests = ledger.progress
            await tell()
        }
        ledger.abandon()
        status.tests = ledger.progress
        status.phase = .cleaningUp
        await tell()
        // What was cancelled must be cleaned up all the same, so this stands in a task that nobody cancels.
        status.cleanedUp = await Task { await giveBack(context) }.value
        let run = ValidationRun(
            id: order.id, apusVersion: ApusVersion.current, began: WallTime(began.wall),
            milliseconds: Self.milliseconds(since: began.clock), subject: facts.subject, nodes: nodes(facts), disks: facts.sharedDisks,
            options: ValidationOptions(
                selection: order.terms, skipped: order.selection.skipped, disks: facts.subject.testableDisks,
                requestedBy: order.requestedBy),
            results: ledger.results)
        let verdict = RunVerdict(run)
        status.verdict = verdict.verdict
        status.sentence = verdict.sentence
        status.reservation = verdict.reservation
        do { status.report = try await save(run) } catch {
            status.problem = "The report could not be saved: \(error)"
            logger.error("failed to save a validation report", metadata: ["reason": "\(error)"])
        }
        await tell()
        for target in targets { await target.close() }
        logger.notice(
            "validation finished",
            metadata: ["nodes": "\(status.nodes.map(\.rawValue).joined(separator: ","))", "verdict": "\(verdict.sentence)"])
        return run
    }

    private static func milliseconds(since start: ContinuousClock.Instant) -> Int {
        Int((ContinuousClock.now - start) / .milliseconds(1))
    }

    // MARK: Facts

    private func collect() async -> CollectedFacts {
        var inventories: [NodeName: NodeInventory] = [:]
        var silent: [NodeName: String] = [:]
        let question = InventoryQuestion(shares: order.shares)
        let answers = await Dictionary(targets.map { ($0.node, $0) }) { $1 }.mapAtOnce { target in
            await Result { () async throws(ProbeFailure) in try await target.ask(question, run: order.id, within: Self.inventoryDeadline) }
        }
        for (node, answer) in answers {
            switch answer {
            case .success(let inventory) where inventory.node == node: inventories[node] = inventory
            case .success(let inventory): silent[node] = "The node at this address identifies itself as \(inventory.node)."
            case .failure(let failure): silent[node] = failure.reason
            }
        }
        let subject = ValidationSubject(
            nodes: targets.map(\.node), shares: order.shares, cluster: order.cluster, hasWitness: order.hasWitness,
            namedDisks: order.disks)
        var facts = CollectedFacts(subject: subject, inventories: inventories, silent: silent)
        facts.subject.pairing = order.pairing
        facts.subject.testableDisks = facts.testableDisks(named: order.disks, allEmpty: order.allEmptyDisks)
        return facts
    }

    private func nodes(_ facts: CollectedFacts) -> [ValidatedNode] {
        targets.map { target in
            ValidatedNode(
                name: target.node, address: target.address, summary: facts.inventories[target.node]?.summary ?? "",
                problem: facts.silent[target.node])
        }
    }

    // MARK: Steps

    private func carryOut(_ plan: ValidationPlan, _ context: StepContext, tell: (StepEvent) async -> Void) async {
        var schedule = ValidationSchedule(plan)
        await withTaskGroup(of: (ValidationStep, TestOutcome?).self) { group in
            while true {
                while !Task.isCancelled, let step = schedule.next() {
                    await tell(.started(step))
                    group.addTask { (step, await outcome(of: step, context)) }
                }
                guard let (step, outcome) = await group.next() else { break }
                schedule.finish(step)
                await tell(.finished(step, outcome))
                if Task.isCancelled { _ = schedule.abandon() }
            }
        }
    }

    /// - Returns: nil when it was cancelled before it came to a result.
    private func outcome(of step: ValidationStep, _ context: StepContext) async -> TestOutcome? {
        guard let test = TestFamilies.tests[step.test] else { return nil }
        if let outcome = test.judge(context.facts) { return outcome }
        let taking = step.nodes(in: context.facts.subject)
        // What a running cluster is as a whole the others know, and that one of them is silent says cluster/nodes: once, with its cure.
        let isTold = test.test.category == .cluster && step.target == .whole
        let silent = isTold ? [] : taking.filter { context.facts.silent[$0] != nil }
        var outcome = TestOutcome(
            silent.map { .silent($0, reason: context.facts.silent[$0] ?? "") },
            headline: silent.isEmpty ? nil : "\(silent.map(\.rawValue).joined(separator: " and ")) did not respond")
        switch step.target {
        case .node, .pair: if !silent.isEmpty { return outcome }
        case .whole, .disk, .share: if silent.count == taking.count { return outcome }
        }
        do {
            let problem = ProbeProblem("The test timed out after \(test.deadline.components.seconds) s.")
            outcome = outcome + (try await withTimeout(test.deadline, else: problem) { try await test.carryOut(step.target, context) })
        } catch {
            guard !Task.isCancelled else { return nil }
            outcome = outcome + Self.failure(of: step, error)
        }
        return outcome
    }

    private static func failure(of step: ValidationStep, _ error: any Error) -> TestOutcome {
        if let failure = error as? ProbeFailure {
            var subject = FindingSubject.node(failure.node)
            if case .disk(let disk) = step.target { subject.disk = disk }
            return TestOutcome(
                ValidationFinding.failure(
                    subject, "\(failure.node) failed to run its part of the test. \(failure.reason)",
                    cure: "Check the log on \(failure.node): journalctl -u apusd. Then run this test again."),
                headline: "\(failure.node) failed to run its part of \(step.test)")
        }
        let subject: FindingSubject =
            switch step.target {
            case .whole: .all
            case .node(let node): .node(node)
            case .pair(let one, let other): .pair(one, other)
            case .disk(let disk): .disk(disk)
            case .share(let path): FindingSubject(item: path)
            }
        // It came to no result, so the test's own cure is not what helps.
        let cure = """
            Check `journalctl -u apusd` on the node that ran the validation, and check whether the nodes are overloaded. Then run this \
            test again.
            """
        return TestOutcome(ValidationFinding.failure(subject, "\(error)", cure: cure), headline: "\(step.test) could not run")
    }

    // MARK: The end

    /// - Returns: What was given back, in sentences.
    private func giveBack(_ context: StepContext) async -> [String] {
        await context.shared.close()
        let answering = targets.map(\.node).filter { context.facts.silent[$0] == nil }
        let answers = await context.askAll(FinishQuestion(), of: answering, within: Self.finishDeadline)
        return answering.flatMap { node -> [String] in
            switch answers[node] {
            case .success(let evidence): return evidence.givenBack.map { "\(node): \($0)." } + evidence.problems.map { "\(node): \($0)" }
            case .failure(let failure):
                return [
                    """
                    \(node) did not confirm the cleanup of its test resources. The node releases them automatically after a short \
                    time. \(failure.reason)
                    """
                ]
            case nil: return []
            }
        }
    }
}

extension ValidationFinding {
    /// A node that told nothing of itself is not asked again for every test.
    static func silent(_ node: NodeName, reason: String) -> Self {
        Self(
            .failure, .node(node), reason: "\(node) did not respond. \(reason)",
            cure: "Make sure that the node is powered on and that its service is running: systemctl status apusd.")
    }
}
