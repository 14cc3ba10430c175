import ClusterModel
import Executors
import Foundation
import Validation
import ValidationReport

/// Whether a file share can be trusted with what the nodes tell each other.
enum ShareTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [
        ShareWriteQuestion.self, ShareReadQuestion.self, ShareLockQuestion.self, ShareUnlockQuestion.self, ShareReplaceQuestion.self,
        ShareWatchQuestion.self,
    ]
    static let tests = [
        NodeTest(StorageCatalogue.shareVisibility, .eachShare { try await ShareWork($0, $1).visibility() }),
        NodeTest(StorageCatalogue.shareLocks, .eachShare { try await ShareWork($0, $1).locks() }),
        NodeTest(StorageCatalogue.shareSync, .eachShare { try await ShareWork($0, $1).sync() }),
        NodeTest(StorageCatalogue.shareRename, .eachShare { try await ShareWork($0, $1).rename() }),
    ]

    private static func subject(_ node: NodeName, _ share: String) -> FindingSubject { .node(node, item: share) }

    /// A file that one node wrote and closed, and what another read of it at once.
    struct Look: Hashable, Sendable {
        var writer: NodeName
        var reader: NodeName
        var wrote: String
        var read: String?
    }

    /// `storage/share-visibility`.
    ///
    /// - Parameter kinds: What each node says is mounted there; nil where nothing is.
    static func visibility(_ share: String, kinds: [(node: NodeName, kind: String?)], _ looks: [Look]) -> TestOutcome {
        var blind: [NodeName] = []
        var findings = kinds.map(\.node).compactMap { reader -> ValidationFinding? in
            let own = looks.filter { $0.reader == reader }
            guard !own.isEmpty else { return nil }
            guard let wrong = own.first(where: { $0.read != $0.wrote }) else {
                return .pass(subject(reader, share), "\(reader) read \(own.count) files as soon as other nodes had closed them.")
            }
            blind.append(reader)
            let isAbsent = own.allSatisfy { $0.read == nil }
            return .failure(
                subject(reader, share),
                isAbsent
                    ? "\(reader) does not see any file that \(wrong.writer) writes to \(share)."
                    : "\(reader) \(wrong.read == nil ? "did not find" : "read an older version of") a file that "
                        + "\(wrong.writer) had just closed.",
                cure: isAbsent ? "Mount the same share at \(share) on all nodes. `findmnt \(share)` shows the current mount." : nil)
        }
        for (node, kind) in kinds where kind == nil {
            findings.append(
                ValidationFinding.warning(
                    subject(node, share),
                    "No network share is mounted at \(share) on \(node). The directory is local to the node.",
                    cure: "Mount the share at this path, and add it to /etc/fstab with _netdev."))
        }
        return TestOutcome(
            findings,
            headline: blind.isEmpty
                ? nil
                : "\(NodeList.text(blind)) \(blind.count == 1 ? "does" : "do") not see files that other nodes write to \(share)")
    }

    /// What happened while one node had a file locked and others tried to.
    struct Locking: Hashable, Sendable {
        var holder: NodeName
        var other: NodeName
        /// Whether the other got the lock while it was held, and after it was let go.
        var gotMeanwhile: Bool
        var gotAfterwards: Bool
    }

    /// `storage/share-locks`.
    static func locks(_ share: String, _ all: [Locking]) -> TestOutcome {
        var clause: String?
        let findings = all.map { locking -> ValidationFinding in
            let pair = FindingSubject(node: locking.holder, peer: locking.other, item: share)
            if locking.gotMeanwhile {
                clause = "locks on \(share) are not exclusive between nodes"
                return .failure(
                    pair, "\(locking.other) locked a file on \(share) while \(locking.holder) had it locked.",
                    cure: "Mount the share without nolock and local_lock (NFS) and without nobrl (SMB). For NFS, use version 4.1 or later.")
            }
            if !locking.gotAfterwards {
                clause = clause ?? "locks on \(share) remain after they are released"
                return .failure(
                    pair,
                    """
                    \(locking.holder) released its lock on \(share), but \(locking.other) still could not acquire it after several \
                    seconds.
                    """,
                    cure: "Check the lock service of the file server (statd and lockd for NFS 3). Use NFS 4.1 or later.")
            }
            return .pass(pair, "The lock of \(locking.holder) blocked \(locking.other) until it was released.")
        }
        return TestOutcome(findings, headline: clause)
    }

    /// In milliseconds: a server that needs longer makes the witness on it late.
    private static let (slowSync, tooSlowSync) = (100.0, 1_000.0)
    /// No network and no medium answers faster: it was only remembered.
    private static let instantSync = 0.02

    /// `storage/share-sync`.
    ///
    /// - Parameter answers: How long each fsync took, in milliseconds, and the share's mount options.
    static func sync(_ share: String, _ answers: [(node: NodeName, syncs: [Double], options: [String])]) -> TestOutcome {
        var slow: [NodeName] = []
        let findings = answers.map { node, syncs, options -> ValidationFinding in
            guard let spread = Distribution(syncs) else {
                slow.append(node)
                return .failure(subject(node, share), "fsync on \(share) timed out on \(node).")
            }
            let figures = [Figure("fsync", spread, .milliseconds)]
            let text = """
                On \(node), \(counted(spread.count, "fsync call")) had a median latency of \(FigureText.milliseconds(spread.median)). \
                The maximum was \(FigureText.milliseconds(spread.maximum)).
                """
            if options.contains("async") || spread.median < instantSync {
                return .warning(
                    subject(node, share),
                    text + " That is too fast for persistent storage, so data may be lost in a power failure.", figures: figures)
            }
            // One call that is late may be the doing of a busy node; every tenth is the server's.
            if spread.p90 >= tooSlowSync {
                slow.append(node)
                return .failure(
                    subject(node, share), text + " That is too slow for a witness.",
                    cure: "Check the load on the file server and on the network path to it.", figures: figures)
            }
            let isSlow = spread.median > slowSync || spread.maximum >= tooSlowSync
            return ValidationFinding(
                isSlow ? .warning : .pass, subject(node, share), reason: text,
                cure: isSlow ? "Check the load on the file server and on the network path to it." : nil, figures: figures)
        }
        return TestOutcome(findings, headline: slow.isEmpty ? nil : "\(share) is too slow for \(NodeList.text(slow))")
    }

    /// `storage/share-rename`.
    static func rename(
        _ share: String, writer: NodeName, replacements: Int, _ answers: [(node: NodeName, evidence: ShareWatchQuestion.Evidence)]
    ) -> TestOutcome {
        var clause: String?
        let findings = answers.map { reader, evidence -> ValidationFinding in
            let text =
                "\(writer) replaced a file \(counted(replacements, "time")) while \(reader) read it \(counted(evidence.reads, "time"))"
            let figures = [Figure("Replacements", Double(replacements), .count), Figure("Reads", Double(evidence.reads), .count)]
            if evidence.mixed > 0 || evidence.missing > 0 {
                clause = "files on \(share) are not replaced atomically"
                return .failure(
                    subject(reader, share),
                    """
                    \(text). The file was neither the old nor the new version \(counted(evidence.mixed, "time")), and it was missing \
                    \(counted(evidence.missing, "time")).
                    """,
                    figures: figures)
            }
            if replacements == 0 || evidence.seen < 2 {
                return .warning(
                    subject(reader, share), "\(text) and saw \(evidence.seen) of the versions, which is too few for a result.",
                    cure: """
                        If the reading node sees changes late, mount the share with actimeo=0 or lookupcache=none. Then run this test \
                        again.
                        """,
                    figures: figures)
            }
            return .pass(subject(reader, share), "\(text) and saw \(evidence.seen) of the versions, all complete.", figures: figures)
        }
        return TestOutcome(findings, headline: clause)
    }
}

/// The steps that ask nodes about a file share.
private struct ShareWork {
    private let share: String
    private let context: StepContext

    init(_ share: String, _ context: StepContext) {
        self.share = share
        self.context = context
    }

    private func file(_ name: String) -> ShareFile { ShareFile(share: share, name: name) }
    private func facts(of node: NodeName) -> ShareFacts? {
        context.inventory(of: node)?.storage.shares.first { $0.path == share }
    }

    func visibility() async throws -> TestOutcome {
        let nodes = context.answering
        var looks: [ShareTests.Look] = []
        for round in 1...3 {
            for writer in nodes {
                let readers = context.observers.of(writer, among: nodes)
                let file = file("seen-by-others")
                // They know what is there, or that nothing is, when it changes.
                _ = await context.askAll(ShareReadQuestion(file: file), of: readers)
                let text = "\(writer) \(round)"
                _ = try await context.ask(ShareWriteQuestion(file: file, text: text), of: writer)
                let answers = await context.askAll(ShareReadQuestion(file: file), of: readers)
                for reader in readers {
                    guard let answer = answers[reader] else { continue }
                    looks.append(ShareTests.Look(writer: writer, reader: reader, wrote: text, read: try answer.get().text))
                }
            }
        }
        return ShareTests.visibility(share, kinds: nodes.map { ($0, facts(of: $0)?.kind) }, looks)
    }

    /// Each node keeps the next one out.
    func locks() async throws -> TestOutcome {
        let nodes = context.answering
        var all: [ShareTests.Locking] = []
        for (index, holder) in nodes.enumerated() where nodes.count > 1 {
            let other = nodes[(index + 1) % nodes.count]
            let question = ShareLockQuestion(file: file("lock-\(index)"))
            guard let lock = try await context.ask(question, of: holder).lock else {
                throw ProbeProblem("\(holder) cannot lock a file that is not locked by any other node.")
            }
            let early = try await context.ask(question, of: other).lock
            if let early { _ = try await context.ask(ShareUnlockQuestion(lock: early), of: other) }
            _ = try await context.ask(ShareUnlockQuestion(lock: lock), of: holder)
            all.append(
                ShareTests.Locking(
                    holder: holder, other: other, gotMeanwhile: early != nil,
                    gotAfterwards: try await locks(question, other, within: ProbePatience.probe)))
        }
        return ShareTests.locks(share, all)
    }

    private func locks(_ question: ShareLockQuestion, _ node: NodeName, within patience: Duration) async throws -> Bool {
        let lock = try await poll(within: patience, every: .milliseconds(200), for: { try await context.ask(question, of: node).lock })
        if let lock { _ = try await context.ask(ShareUnlockQuestion(lock: lock), of: node) } else { try Task.checkCancellation() }
        return lock != nil
    }

    func sync() async throws -> TestOutcome {
        var answers: [(node: NodeName, syncs: [Double], options: [String])] = []
        for (index, node) in context.answering.enumerated() {
            let question = ShareWriteQuestion(file: file("synced-\(index)"), text: "", syncs: 20)
            let evidence = try await context.ask(question, of: node)
            answers.append((node, evidence.syncs, facts(of: node)?.options ?? []))
        }
        return ShareTests.sync(share, answers)
    }

    func rename() async throws -> TestOutcome {
        guard let writer = context.answering.first else { return TestOutcome() }
        let readers = Array(context.answering.dropFirst())
        let file = file("replaced")
        async let watched = context.askAll(ShareWatchQuestion(file: file, milliseconds: 1_500), of: readers)
        let written = try await context.ask(ShareReplaceQuestion(file: file, milliseconds: 1_500), of: writer)
        let answers = await watched
        return ShareTests.rename(
            share, writer: writer, replacements: written.replacements,
            try readers.compactMap { reader in try answers[reader].map { (reader, try $0.get()) } })
    }
}
