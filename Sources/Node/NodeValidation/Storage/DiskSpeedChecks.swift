import ClusterModel
import NodeStorage
import SharedDisks
import Validation
import ValidationReport

/// How fast the nodes reach a disk.
enum DiskSpeedTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [DiskLatencyQuestion.self, DiskThroughputQuestion.self]
    static let tests = [
        NodeTest(
            StorageCatalogue.latency,
            .eachDisk { disk, context in
                try await context.withScratch(on: disk) { area in
                    let question = DiskLatencyQuestion(area: area, count: 200, milliseconds: context.share(of: 8_000, most: 1_000))
                    return latency(disk, try await context.inTurn(question))
                }
            }),
        NodeTest(
            StorageCatalogue.throughput,
            .eachDisk { disk, context in
                let question = DiskThroughputQuestion(disk: disk, milliseconds: context.share(of: 12_000, most: 700))
                return throughput(disk, try await context.inTurn(question))
            }),
    ]

    /// In milliseconds. A disk that answers slower makes every machine on it slow.
    private static let slowMedian = 15.0
    /// A disk's holder proves every second that it is there: an answer that takes as long as that makes it look dead.
    private static let tooSlow = 1_000.0
    /// A node whose median is so many times the best node's has a worse way to the disk, unless all are fast anyway.
    private static let (timesSlower, fastAnyway) = (3.0, 3.0)

    /// `storage/latency`.
    ///
    /// - Parameter answers: In the order of the nodes.
    static func latency(_ disk: DiskID, _ answers: [(node: NodeName, evidence: DiskLatencyQuestion.Evidence)]) -> TestOutcome {
        let spread = answers.map { answer in
            (node: answer.node, reads: Distribution(answer.evidence.reads), writes: Distribution(answer.evidence.writes))
        }
        func slower(_ all: [Distribution?]) -> Double? { all.compactMap { $0?.median }.max() }
        let best = spread.compactMap { slower([$0.reads, $0.writes]) }.min() ?? 0
        var slow: [NodeName] = []
        let findings = spread.map { node, reads, writes -> ValidationFinding in
            let subject = FindingSubject.disk(disk, node: node)
            guard let reads, let writes else {
                slow.append(node)
                return .failure(subject, "Reads or writes of \(disk) timed out on \(node).")
            }
            let figures = [
                Figure("Read latency", reads, .milliseconds), Figure("Write latency", writes, .milliseconds),
                Figure("Median write", writes.median, .milliseconds),
            ]
            let text = """
                On \(node), \(reads.count) reads and \(writes.count) forced writes of 4 KiB had a median latency of \
                \(FigureText.milliseconds(reads.median)) and \(FigureText.milliseconds(writes.median)). The maximum was \
                \(FigureText.milliseconds(max(reads.maximum, writes.maximum))).
                """
            let median = max(reads.median, writes.median)
            if max(reads.maximum, writes.maximum) >= tooSlow {
                // One answer that is late may be the doing of a moment, or of a busy node; every tenth is the disk's.
                let isAlwaysSlow = max(reads.p90, writes.p90) >= tooSlow
                if isAlwaysSlow { slow.append(node) }
                return ValidationFinding(
                    isAlwaysSlow ? .failure : .warning, subject,
                    reason: text + " A node that waits one second for a disk is treated as failed"
                        + (isAlwaysSlow ? ", and one in ten requests takes that long." : "."),
                    cure: """
                        Check the latency of the array, errors on the storage network, and the load on \(node). Reduce the load on \
                        this LUN.
                        """,
                    figures: figures)
            }
            if median > fastAnyway, median > best * timesSlower {
                return .warning(
                    subject, text + " Another node is more than \(Int(timesSlower)) times as fast.",
                    cure: "Compare the paths, link speed and errors of the storage network of \(node) with those of the faster node.",
                    figures: figures)
            }
            if median > slowMedian {
                return .warning(
                    subject, text + " VMs on this disk will be slow.",
                    cure: "All nodes are slow, so the array is the cause. Check its load and cache, or use a faster LUN.", figures: figures)
            }
            return .pass(subject, text, figures: figures)
        }
        return TestOutcome(findings, headline: slow.isEmpty ? nil : "\(disk) is too slow for \(NodeList.text(slow))")
    }

    /// In bytes a second: what a single spinning disk gives with ease.
    private static let littleThroughput = 20.0 * 1_048_576

    /// `storage/throughput`.
    static func throughput(_ disk: DiskID, _ answers: [(node: NodeName, evidence: DiskThroughputQuestion.Evidence)]) -> TestOutcome {
        let speeds = answers.map { answer in
            (
                node: answer.node,
                speed: answer.evidence.milliseconds > 0 ? Double(answer.evidence.byteCount) / answer.evidence.milliseconds * 1_000 : 0
            )
        }
        let best = speeds.map(\.speed).max() ?? 0
        let findings = speeds.map { node, speed -> ValidationFinding in
            let subject = FindingSubject.disk(disk, node: node)
            let figures = [Figure("Read throughput", speed, .bytesPerSecond)]
            let text = "\(node) reads \(FigureText.bytes(UInt64(speed))) per second."
            guard speed > 0 else { return .failure(subject, "Reads of \(disk) timed out on \(node).", figures: figures) }
            if speed < littleThroughput {
                return .warning(
                    subject, text + " That is slower than a single hard disk.",
                    cure: "Check the link speed and errors of the storage network of \(node), and the load on the array.", figures: figures)
            }
            if speed < best / 3 {
                return .warning(
                    subject, text + " Another node is more than three times as fast.",
                    cure: "Compare the link speed, paths and queue depth of \(node) with those of the faster node.", figures: figures)
            }
            return .pass(subject, text, figures: figures)
        }
        let mute = findings.filter { $0.verdict == .failure }.compactMap(\.subject.node)
        return TestOutcome(findings, headline: mute.isEmpty ? nil : "\(NodeList.text(mute)) cannot read \(disk)")
    }
}

extension StepContext {
    /// One node after the other: side by side they would measure each other.
    fileprivate func inTurn<Question: ProbeQuestion>(_ question: Question) async throws -> [(node: NodeName, evidence: Question.Evidence)] {
        try await answering.asyncMap { ($0, try await ask(question, of: $0)) }
    }

    /// A part of what a step may take, so that many nodes get their turns too.
    fileprivate func share(of milliseconds: Int, most: Int) -> Int { min(most, milliseconds / max(1, answering.count)) }
}

/// How long reads and forced writes of 4 KiB take, one after the other.
struct DiskLatencyQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// In milliseconds.
        var reads: [Double]
        var writes: [Double]
    }
    static let name = "disk-latency"
    var area: ScratchArea
    var count: Int
    /// It ends earlier when this is over.
    var milliseconds: Int

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let disk = try await DiskProbes.disk(area, context)
        let run = context.run
        let count = min(max(self.count, 0), 10_000)
        return try await DiskProbes.writing(context, disk.id) {
            var evidence = Evidence(reads: [], writes: [])
            let places = ScratchArea.byteCount / DiskProbes.blockByteCount
            let end = DiskProbes.end(milliseconds)
            for index in 0..<count where (index < DiskProbes.fewest || ContinuousClock.now < end) && !Task.isCancelled {
                // Far apart, so that neither the array nor the target finds one next to the other.
                let offset = ScratchArea.byteOffset + UInt64(index * 37 % places * DiskProbes.blockByteCount)
                evidence.reads.append(
                    try await DiskProbes.timed { _ = try await disk.read(byteOffset: offset, count: DiskProbes.blockByteCount) })
                let bytes = ScratchPattern(run: run, sequence: UInt64(index)).bytes(DiskProbes.blockByteCount)
                evidence.writes.append(try await DiskProbes.timed { try await disk.write(byteOffset: offset, bytes: bytes, durable: true) })
            }
            return evidence
        }
    }
}

/// How much the node reads of a disk in a time, with several reads of 1 MiB under way.
struct DiskThroughputQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var byteCount: UInt64
        var milliseconds: Double
    }
    static let name = "disk-throughput"
    var disk: DiskID
    var milliseconds: Int

    func answer(_ context: ProbeContext) async throws -> Evidence {
        var disk = try await context.storage.knownDisk(self.disk)
        disk.commandLimit = ProbePatience.command
        let piece = 1 << 20
        let pieces = disk.byteCount / UInt64(piece)
        guard pieces > 0 else { throw ProbeProblem("\(self.disk) is too small to be read in chunks of 1 MiB.") }
        let began = ContinuousClock.now
        let end = DiskProbes.end(milliseconds)
        // As many as hide the round trip; the disk is to be filled, not its queue.
        let readers = 4
        let counts = try await Array(0..<readers).concurrentMap { [disk] reader in
            var count = 0
            while count == 0 || ContinuousClock.now < end, !Task.isCancelled {
                let index = UInt64(count * readers + reader) % pieces
                _ = try await disk.read(byteOffset: index * UInt64(piece), count: piece)
                count += 1
            }
            return count
        }
        return .init(byteCount: UInt64(counts.reduce(0, +) * piece), milliseconds: (ContinuousClock.now - began) / .milliseconds(1))
    }
}
