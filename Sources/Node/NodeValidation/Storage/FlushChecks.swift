import ClusterModel
import Foundation
import SCSI
import SharedDisks
import Validation
import ValidationReport

/// Whether a disk takes flushes and forced writes seriously.
enum FlushTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [DiskFlushQuestion.self]
    static let tests = [
        NodeTest(
            StorageCatalogue.flush,
            .eachDisk { disk, context in
                try await context.withScratch(on: disk) { area in
                    guard let node = context.answering.first else { return TestOutcome() }
                    return judge(disk, node: node, try await context.ask(DiskFlushQuestion(area: area), of: node))
                }
            })
    ]

    /// What a quarter of the samples does not exceed.
    private static func quick(_ samples: [Double]) -> Double {
        let sorted = samples.sorted()
        return sorted.isEmpty ? .infinity : sorted[sorted.count / 4]
    }

    /// - Parameter node: Who asked the disk.
    static func judge(_ disk: DiskID, node: NodeName, _ evidence: DiskFlushQuestion.Evidence) -> TestOutcome {
        let subject = FindingSubject.disk(disk, node: node)
        let roundTrip = Distribution(evidence.roundTrips)
        let flush = Distribution(evidence.flushes)
        var figures: [Figure] = []
        if let flush { figures.append(Figure("Flush", flush, .milliseconds)) }
        if let forced = Distribution(evidence.forcedWrites) { figures.append(Figure("Forced write", forced, .milliseconds)) }
        if let plain = Distribution(evidence.plainWrites) { figures.append(Figure("Write", plain, .milliseconds)) }
        if let roundTrip { figures.append(Figure("Round trip", roundTrip.median, .milliseconds)) }
        let cache =
            switch evidence.hasWriteCache {
            case true?: "reports a write cache"
            case false?: "reports no write cache"
            case nil: "does not report whether it has a write cache"
            }
        figures.append(Figure("Write cache", evidence.hasWriteCache.map { $0 ? "on" : "off" } ?? "unknown"))

        if let problem = evidence.flushProblem {
            guard evidence.hasWriteCache != false else {
                return TestOutcome(
                    ValidationFinding.pass(
                        subject, "\(disk) \(cache). The disk does not support flushes and does not need them. \(problem)", figures: figures)
                )
            }
            return TestOutcome(
                ValidationFinding.failure(
                    subject, "\(disk) \(cache), and it rejects flushes. \(problem)",
                    cure: "Disable the write cache of this LUN on the array. Cached data is lost in a power failure.", figures: figures),
                headline: "\(disk) cannot be flushed")
        }
        guard let flush, let roundTrip else {
            return TestOutcome(
                ValidationFinding.failure(subject, "Flushes of \(disk) timed out.", figures: figures),
                headline: "\(disk) cannot be flushed")
        }
        let written = FigureText.bytes(evidence.dirtyByteCount)
        let took = """
            a flush after writing \(written) took \(FigureText.milliseconds(flush.median)), and a no-op command took \
            \(FigureText.milliseconds(roundTrip.median))
            """
        // No medium takes in megabytes in the time of a command that does nothing: what was flushed was not in a volatile cache, or was not
        // flushed at all.
        // The quicker ones of each are compared: a busy machine makes some of them slow, and none quick.
        let isInstant = Self.quick(evidence.flushes) < max(0.5, 2 * Self.quick(evidence.roundTrips))
        if isInstant, evidence.hasWriteCache != false, evidence.hasProtectedCache != true {
            return TestOutcome(
                ValidationFinding.warning(
                    subject,
                    """
                    \(disk) \(cache), but flushes complete instantly: \(took). Either the cache is protected against power loss and \
                    the disk does not report this, or flushes are ignored and a power failure loses acknowledged writes.
                    """,
                    cure: """
                        Check whether the cache of the array is battery-backed. If it is not, disable the write cache, or make the \
                        array honor flushes (on a Linux target, do not back the LUN with tmpfs, `sync=disabled` or `cache=unsafe`).
                        """,
                    figures: figures))
        }
        let forced =
            evidence.forcedProblem.map { " The disk does not support forced writes (FUA), so each is followed by a flush. \($0)" } ?? ""
        let protected = evidence.hasProtectedCache == true ? " and reports power-loss protection" : ""
        return TestOutcome(ValidationFinding.pass(subject, "\(disk) \(cache)\(protected): \(took).\(forced)", figures: figures))
    }
}

/// What the disk says of its cache, and what flushing it takes.
struct DiskFlushQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// The caching mode page's WCE (SBC-3 6.4.5); nil when the disk does not tell.
        var hasWriteCache: Bool?
        /// The mode page header's DPOFUA (SBC-3 6.4.1).
        var takesForcedWrites: Bool?
        /// NV_SUP of the extended INQUIRY page (SPC-4 7.8.7): it has a cache that survives a loss of power.
        var hasProtectedCache: Bool?
        /// Of a command that does nothing, in milliseconds, asked between the flushes.
        var roundTrips: [Double] = []
        /// Of SYNCHRONIZE CACHE after ``dirtyByteCount`` were written.
        var flushes: [Double] = []
        var dirtyByteCount: UInt64 = 0
        /// How the disk refused to flush, if it did.
        var flushProblem: String?
        /// Of 4 KiB, forced and not.
        var forcedWrites: [Double] = []
        var plainWrites: [Double] = []
        var forcedProblem: String?
    }
    static let name = "disk-flush"
    var area: ScratchArea

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let disk = try await DiskProbes.disk(area, context)
        let run = context.run
        return try await DiskProbes.writing(context, disk.id) {
            var evidence = Evidence()
            if let reply = try await Self.answer(.cachingModePage, disk), let page = try? CachingModePage(parsing: reply.data) {
                evidence.hasWriteCache = page.hasWriteCache
                evidence.takesForcedWrites = page.takesForcedWrites
            }
            if let reply = try await Self.answer(.inquiry(page: .supportedPages), disk),
                let pages = try? SupportedPages(parsing: reply.data),
                pages.contains(.extendedInquiry), let page = try await Self.answer(.inquiry(page: .extendedInquiry), disk)
            {
                evidence.hasProtectedCache = (try? ExtendedInquiry(parsing: page.data))?.hasProtectedCache
            }
            try await Self.flushes(disk, run, &evidence)
            try await Self.writes(disk, run, &evidence)
            return evidence
        }
    }

    private static let rounds = 9
    /// So many tell enough when each takes long.
    private static let fewestRounds = 3
    private static let longest = Duration.seconds(8)

    private static func flushes(_ disk: SharedDisk, _ run: UUID, _ evidence: inout Evidence) async throws {
        evidence.dirtyByteCount = UInt64(ScratchArea.byteCount)
        let end = ContinuousClock.now + longest
        for round in 0..<rounds where evidence.flushProblem == nil && (round < fewestRounds || ContinuousClock.now < end) {
            try Task.checkCancellation()
            // Other bytes each time: what is there already need not be written.
            let bytes = ScratchPattern(run: run, sequence: UInt64(round)).bytes(ScratchArea.byteCount)
            try await disk.write(byteOffset: ScratchArea.byteOffset, bytes: bytes, durable: false)
            evidence.roundTrips.append(try await DiskProbes.timed { _ = try await answer(.testUnitReady, disk) })
            var reply: SCSIReply?
            let time = try await DiskProbes.timed { reply = try await execute(.synchronizeCache16, disk) }
            if let reply, reply.status == .good { evidence.flushes.append(time) } else { evidence.flushProblem = reply.map(sentence) }
        }
    }

    private static func writes(_ disk: SharedDisk, _ run: UUID, _ evidence: inout Evidence) async throws {
        let block = DiskProbes.blockByteCount
        for index in 0..<20 {
            try Task.checkCancellation()
            let at = (ScratchArea.byteOffset + UInt64(index * block)) / UInt64(disk.blockByteCount)
            let bytes = ScratchPattern(run: run, sequence: UInt64(100 + index)).bytes(block)
            func write(force: Bool) async throws -> SCSIReply {
                try await execute(.write16(at: at, data: bytes, blockByteCount: disk.blockByteCount, forceUnitAccess: force), disk)
            }
            evidence.plainWrites.append(try await DiskProbes.timed { _ = try await write(force: false) })
            guard evidence.forcedProblem == nil else { continue }
            var reply: SCSIReply?
            let time = try await DiskProbes.timed { reply = try await write(force: true) }
            if let reply, reply.status == .good { evidence.forcedWrites.append(time) } else { evidence.forcedProblem = reply.map(sentence) }
        }
    }

    private static func sentence(_ reply: SCSIReply) -> String {
        "The disk responded with \(([reply.status.description] + [reply.sense?.description].compactMap { $0 }).joined(separator: ", "))."
    }

    /// nil when the disk does not know the command.
    private static func answer(_ command: SCSICommand, _ disk: SharedDisk) async throws -> SCSIReply? {
        let reply = try await execute(command, disk)
        return reply.status == .good ? reply : nil
    }

    /// Once more after a unit attention, which is about something else (SAM-5 5.14).
    private static func execute(_ command: SCSICommand, _ disk: SharedDisk) async throws -> SCSIReply {
        for _ in 0..<5 {
            let reply = try await disk.transport.execute(command, on: disk.lun, within: ProbePatience.command)
            guard reply.sense?.key == .unitAttention else { return reply }
        }
        throw ProbeProblem("\(disk.id) responds to \(command.name) with repeated unit attentions.")
    }
}
