import ClusterModel
import SharedDisks
import Validation

/// Whether every node reads what another has written, and reads it whole.
enum CoherenceTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [
        DiskStampQuestion.self, DiskLookQuestion.self, DiskRewriteQuestion.self, DiskWatchQuestion.self,
    ]
    static let tests = [
        NodeTest(StorageCatalogue.coherence, .eachDisk(coherence)), NodeTest(StorageCatalogue.atomicity, .eachDisk(atomicity)),
    ]

    // MARK: coherence

    private static let coherenceRounds = 5

    private static func coherence(_ disk: DiskID, _ context: StepContext) async throws -> TestOutcome {
        try await context.withScratch(on: disk) { area in
            let nodes = context.answering
            var rounds: [CoherenceRound] = []
            var sequence: UInt64 = 0
            for _ in 0..<Self.coherenceRounds {
                for writer in nodes {
                    sequence += 1
                    let readers = context.observers.of(writer, among: nodes)
                    // They have it in whatever cache there is when it changes.
                    _ = await context.askAll(DiskLookQuestion(area: area), of: readers)
                    _ = try await context.ask(DiskStampQuestion(area: area, sequence: sequence), of: writer)
                    let looks = await context.askAll(DiskLookQuestion(area: area), of: readers)
                    for reader in readers {
                        guard let look = looks[reader] else { continue }
                        rounds.append(CoherenceRound(writer: writer, reader: reader, wrote: sequence, read: try look.get().reading))
                    }
                }
            }
            return coherence(disk, nodes, rounds)
        }
    }

    /// One write by one node, and what the others read when it had been answered.
    struct CoherenceRound: Hashable, Sendable {
        var writer: NodeName
        var reader: NodeName
        var wrote: UInt64
        var read: ScratchPattern.Reading
    }

    static func coherence(_ disk: DiskID, _ nodes: [NodeName], _ rounds: [CoherenceRound]) -> TestOutcome {
        var stale: [NodeName] = []
        let findings = nodes.compactMap { reader -> ValidationFinding? in
            let own = rounds.filter { $0.reader == reader }
            guard !own.isEmpty else { return nil }
            let subject = FindingSubject.disk(disk, node: reader)
            guard let wrong = own.first(where: { $0.read != .whole($0.wrote) }) else {
                return .pass(subject, "\(reader) read \(counted(own.count, "write")) of other nodes as soon as each was acknowledged.")
            }
            stale.append(reader)
            let count = own.count { $0.read != .whole($0.wrote) }
            let what =
                switch wrong.read {
                case .whole(let old): "write \(old) instead of write \(wrong.wrote)"
                case .mixed: "parts of two writes"
                case .other: "none of the written data"
                }
            return .failure(
                subject,
                """
                In \(count) of \(own.count) reads, \(reader) did not get the data that another node had just written. After a write by \
                \(wrong.writer), it read \(what).
                """,
                cure: """
                    A cache between \(reader) and the array, or separate caches in two array controllers, return stale data. Disable \
                    that cache. The test storage/identity shows whether the nodes see the same disk.
                    """
            )
        }
        guard !findings.isEmpty else { return TestOutcome() }
        return TestOutcome(findings, headline: stale.isEmpty ? nil : "\(NodeList.text(stale)) read stale data from \(disk)")
    }

    // MARK: atomicity

    private static let atomicityTries = 3

    private static func atomicity(_ disk: DiskID, _ context: StepContext) async throws -> TestOutcome {
        try await context.withScratch(on: disk) { area in
            guard let writer = context.answering.first else { return TestOutcome() }
            let readers = Array(context.answering.dropFirst())
            var writes = 0
            var answers: [(node: NodeName, evidence: DiskWatchQuestion.Evidence)] = []
            for attempt in 0..<Self.atomicityTries {
                async let watched = context.askAll(DiskWatchQuestion(area: area, milliseconds: 1_500), of: readers)
                // Each try counts on from where no other one comes, so that nothing seems to go backwards.
                let question = DiskRewriteQuestion(area: area, milliseconds: 1_500, first: UInt64(attempt) << 32 + 1)
                writes = try await context.ask(question, of: writer).writes
                let evidence = await watched
                answers = try readers.compactMap { reader in try evidence[reader].map { (reader, try $0.get()) } }
                // A busy node may begin to read when the other one has written already: another try tells more. Not in the place of a fault
                // that was seen.
                if answers.allSatisfy({ $0.evidence.seen > 1 }) || answers.contains(where: \.evidence.isFaulty) { break }
            }
            return atomicity(disk, writer: writer, writes: writes, answers)
        }
    }

    static func atomicity(
        _ disk: DiskID, writer: NodeName, writes: Int, _ answers: [(node: NodeName, evidence: DiskWatchQuestion.Evidence)]
    ) -> TestOutcome {
        var clauses: [String] = []
        let findings = answers.map { reader, evidence -> ValidationFinding in
            let subject = FindingSubject.disk(disk, node: reader)
            let figures = [
                Figure("Writes", Double(writes), .count), Figure("Reads", Double(evidence.reads), .count),
                Figure("Writes seen", Double(evidence.seen), .count),
            ]
            let text = "\(writer) wrote one block \(counted(writes, "time")) while \(reader) read it \(counted(evidence.reads, "time"))"
            if evidence.mixedTwice > 0 {
                clauses.append("\(disk) mixes two writes of one block")
                return .failure(
                    subject,
                    """
                    \(text). In \(counted(evidence.mixedTwice, "read")), the block contained parts of two writes, and still did when \
                    read again.
                    """,
                    figures: figures)
            }
            if evidence.backwards > 0 {
                clauses.append("\(reader) reads stale data from \(disk)")
                return .failure(
                    subject, "\(text). In \(counted(evidence.backwards, "read")), an older write was returned after a newer one.",
                    cure: StorageCatalogue.coherence.cure, figures: figures)
            }
            if writes == 0 || evidence.seen < 2 {
                return .warning(
                    subject, "\(text), which is too few for a result.",
                    cure: "Run this test again when the disk is less busy. See the test storage/latency.", figures: figures)
            }
            if evidence.mixedOnce > 0 {
                let often = evidence.mixedOnce == 1 ? "once" : "\(evidence.mixedOnce) times"
                return .warning(
                    subject,
                    """
                    \(text). A partial write was seen \(often), and the block was complete when read again. Apus rereads a block if \
                    its checksum does not match, so no data is lost.
                    """,
                    cure: "Ask the array vendor whether reads and writes of a single block are atomic.", figures: figures)
            }
            return .pass(subject, "\(text) and saw \(evidence.seen) of the writes, all complete.", figures: figures)
        }
        return TestOutcome(findings, headline: clauses.first)
    }
}

/// Writes one pattern to the start of the scratch area, forced to the medium.
struct DiskStampQuestion: ProbeQuestion {
    typealias Evidence = Done
    static let name = "disk-stamp"
    var area: ScratchArea
    var sequence: UInt64

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let disk = try await DiskProbes.disk(area, context)
        let bytes = ScratchPattern(run: context.run, sequence: sequence).bytes(DiskProbes.blockByteCount)
        try await disk.write(byteOffset: ScratchArea.byteOffset, bytes: bytes, durable: true)
        return Done()
    }
}

/// Reads what stands at the start of the scratch area.
struct DiskLookQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var reading: ScratchPattern.Reading
    }
    static let name = "disk-look"
    var area: ScratchArea

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let disk = try await DiskProbes.disk(area, context)
        return .init(
            reading: ScratchPattern.read(
                try await disk.read(byteOffset: ScratchArea.byteOffset, count: DiskProbes.blockByteCount), run: context.run))
    }
}

/// Writes one block again and again, each time with the next number.
struct DiskRewriteQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var writes: Int
    }
    static let name = "disk-rewrite"
    var area: ScratchArea
    var milliseconds: Int
    /// The number of the first write; each further one counts on.
    var first: UInt64 = 1

    /// One logical block: our structures are never longer, because nothing longer is promised to be written whole.
    func answer(_ context: ProbeContext) async throws -> Evidence {
        let disk = try await DiskProbes.disk(area, context)
        let run = context.run
        return try await DiskProbes.writing(context, disk.id) {
            var writes = 0
            let (first, end) = (first, DiskProbes.end(milliseconds))
            while writes < DiskProbes.fewest || ContinuousClock.now < end, !Task.isCancelled {
                let bytes = ScratchPattern(run: run, sequence: first &+ UInt64(writes)).bytes(disk.blockByteCount)
                try await disk.write(byteOffset: ScratchArea.byteOffset, bytes: bytes, durable: false)
                writes += 1
            }
            return .init(writes: writes)
        }
    }
}

/// Reads one block again and again while another node writes it.
struct DiskWatchQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var reads: Int
        /// How many different writes were seen whole.
        var seen: Int
        /// Blocks that held parts of two writes, and were whole when read again.
        var mixedOnce: Int
        /// Blocks that still did when they were read again after the writer had moved on.
        var mixedTwice: Int
        /// How often an older write was seen after a newer one.
        var backwards: Int
        /// Whether something was seen that must not be.
        var isFaulty: Bool { mixedOnce > 0 || mixedTwice > 0 || backwards > 0 }
    }
    static let name = "disk-watch"
    var area: ScratchArea
    var milliseconds: Int

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let disk = try await DiskProbes.disk(area, context)
        let end = DiskProbes.end(milliseconds)
        func look() async throws -> ScratchPattern.Reading {
            ScratchPattern.read(try await disk.read(byteOffset: ScratchArea.byteOffset, count: disk.blockByteCount), run: context.run)
        }
        var evidence = Evidence(reads: 0, seen: 0, mixedOnce: 0, mixedTwice: 0, backwards: 0)
        var last: UInt64 = 0
        while ContinuousClock.now < end, !Task.isCancelled {
            evidence.reads += 1
            switch try await look() {
            case .whole(let sequence):
                if sequence > last { evidence.seen += 1 }
                if sequence < last { evidence.backwards += 1 }
                last = sequence
            case .other: break
            case .mixed:
                evidence.mixedOnce += 1
                // What is mixed on the medium stays so until the writer comes to it again; ten looks see more than one of its writes.
                var isMixed = true
                for _ in 0..<10 where isMixed { isMixed = try await look() == .mixed }
                if isMixed { evidence.mixedTwice += 1 }
            }
        }
        return evidence
    }
}
