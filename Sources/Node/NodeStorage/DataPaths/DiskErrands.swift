import Executors

/// Work at disks that may take long to answer: for each purpose one at a time.
///
/// It goes on when whoever asked for it stops waiting, and who asks again joins it. So a slow disk holds up neither the work for others nor who has more
/// to do, and nothing is left half done. It ends by itself, because every command at a disk has a limit.
actor DiskErrands<Purpose: Hashable & Sendable> {
    private struct Errand {
        let began = ContinuousClock.now
        let task: Task<Result<Void, any Error>, Never>
    }
    private var underWay: [Purpose: Errand] = [:]

    /// Begins the work unless it is under way, and waits for its end.
    ///
    /// - Parameters:
    ///   - limit: How long.
    ///   - isSinceBegin: Counted from the beginning of the work, so that of all who ask one after the other only the first waits.
    /// - Throws: What the work threw; ``DiskIsSlow`` when it goes on.
    func run(
        _ purpose: Purpose, waiting limit: Duration, sinceBegin isSinceBegin: Bool = false,
        _ work: @escaping @Sendable () async throws -> Void
    ) async throws {
        let errand = underWay[purpose] ?? begin(purpose, work)
        let outcome = await errand.task.value(until: (isSinceBegin ? errand.began : .now) + limit)
        guard let outcome else { throw DiskIsSlow() }
        try outcome.get()
    }

    private func begin(_ purpose: Purpose, _ work: @escaping @Sendable () async throws -> Void) -> Errand {
        let errand = Errand(
            task: Task {
                let outcome = await Result(of: work)
                underWay[purpose] = nil
                return outcome
            })
        underWay[purpose] = errand
        return errand
    }
}

/// A disk has not answered yet, and goes on being asked.
struct DiskIsSlow: Error, CustomStringConvertible {
    // The same text as long as it lasts: it is told once.
    var description: String { "the disk has not responded yet" }
}
