import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Validation

/// What a step knows and whom it can ask.
struct StepContext: Sendable {
    let run: UUID
    let subject: ValidationSubject
    let facts: CollectedFacts
    let shared: SharedEvidence
    private let targets: [NodeName: ValidationTarget]

    init(run: UUID, facts: CollectedFacts, targets: [NodeName: ValidationTarget]) {
        self.run = run
        subject = facts.subject
        self.facts = facts
        self.targets = targets
        shared = SharedEvidence()
    }

    /// Whether a node belongs to the asking node's cluster, so that it has certificates that the other members trust.
    func isMember(_ node: NodeName) -> Bool { targets[node]?.isMember ?? false }
    /// Those that answered when they were asked what they are made of; the others have their findings.
    var answering: [NodeName] { subject.nodes.filter { facts.silent[$0] == nil } }
    var observers: StorageObservers { StorageObservers(pairing: subject.pairing ?? .all) }
    func inventory(of node: NodeName) -> NodeInventory? { facts.inventories[node] }

    /// - Parameter deadline: For the whole answer.
    /// - Throws: ``ProbeFailure``.
    func ask<Question: ProbeQuestion>(
        _ question: Question, of node: NodeName, within deadline: Duration = ProbePatience.answer
    ) async throws(ProbeFailure) -> Question.Evidence {
        guard let target = targets[node] else { throw ProbeFailure(node: node, reason: "The node is not part of this validation.") }
        return try await target.ask(question, run: run, within: deadline)
    }

    /// Asks several nodes at the same time.
    func askAll<Question: ProbeQuestion>(
        _ question: Question, of nodes: [NodeName], within deadline: Duration = ProbePatience.answer
    ) async -> [NodeName: Result<Question.Evidence, ProbeFailure>] {
        await nodes.mapAtOnce { node in
            await Result { () async throws(ProbeFailure) in try await ask(question, of: node, within: deadline) }
        }
    }

    /// Has the scratch area of a disk borrowed for as long as the body takes. Every node may write there meanwhile.
    func withScratch<Value>(on disk: DiskID, _ body: (ScratchArea) async throws -> Value) async throws -> Value {
        guard let keeper = answering.first else { throw ProbeProblem("No node responds.") }
        let lease = try await ask(ScratchQuestion(disk: disk), of: keeper)
        let value: Value
        do { value = try await body(lease.area) } catch {
            // When this fails too, or the step was cancelled, the node puts it back at the end of the run.
            _ = try? await ask(ScratchReturnQuestion(lease: lease.lease, disk: disk), of: keeper)
            throw error
        }
        _ = try await ask(ScratchReturnQuestion(lease: lease.lease, disk: disk), of: keeper)
        return value
    }

    /// Asked once a run; a node that says nothing is left out, which the runner, or the judge, makes a finding of.
    func members() async throws -> ClusterEvidence {
        try await shared.once("members") {
            var count = 0
            // When a node has just gone the others need a moment to decide among themselves.
            let evidence = await poll(within: nil, every: .milliseconds(250)) { () -> ClusterEvidence? in
                let evidence = await askMembers()
                count += 1
                return evidence.best?.isOpen == true || count > 16 ? evidence : nil
            }
            guard let evidence else { throw CancellationError() }
            return evidence
        }
    }

    func askMembers() async -> ClusterEvidence {
        let replies = await askAll(MemberQuestion(), of: answering)
        return ClusterEvidence(nodes: subject.nodes, members: replies.compactMapValues { try? $0.get() })
    }
}

/// A node that did not do its part of a test.
struct ProbeFailure: Error, CustomStringConvertible {
    var node: NodeName
    /// What it or the connection said: sentences.
    var reason: String
    /// Whether it was the connection, so that nothing was heard of the node itself.
    var isSilence = false
    var description: String { "\(node): \(reason)" }
}

/// Evidence that several tests judge, gathered once a run: loss, latency and jitter come from the same packets. A test that runs out of time
/// takes it from no other.
struct SharedEvidence: Sendable {
    private let work = SharedWork<String>()

    /// - Parameter key: Names what is gathered and of whom: "echo n1 n2 cluster".
    func once<Value: Sendable>(_ key: String, _ gather: @escaping @Sendable () async throws -> Value) async throws -> Value {
        guard let value = try await work.value(of: key, gather) as? Value else {
            throw ProbeProblem("Two tests use different types for the shared result \"\(key)\".")
        }
        return value
    }

    /// No test needs it any more.
    func close() async { await work.cancelAll() }
}
