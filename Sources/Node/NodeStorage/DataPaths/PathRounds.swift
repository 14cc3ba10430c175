import Executors

/// Runs the periodic registration and admission of each data path independently of the other paths.
///
/// The two steps of one path never overlap. A slow step continues in the background, and ends within the timeouts of its commands.
/// Calls of ``run(_:on:_:)`` must not overlap.
actor PathRounds {
    enum Step { case register, admit }

    private struct Path {
        var running: Step?
        /// A step that found the other one running. It runs next, so that a step that keeps failing cannot starve it.
        var skipped: Step?
        /// The steps that were slow or failed last time. Callers do not wait for them.
        var failures: [Step: any Error] = [:]
    }

    private let timeout: Duration
    private var paths: [DataPathID: Path] = [:]

    /// - Parameter timeout: How long a caller waits for a path that has been healthy.
    init(timeout: Duration = PathConnection.stallTimeout) { self.timeout = timeout }

    /// Runs a step on all paths concurrently. With a single path, it waits for the result.
    ///
    /// - Throws: The last failure of the step on one of the paths.
    func run(_ step: Step, on ids: Set<DataPathID>, _ work: @escaping @Sendable (DataPathID) async throws -> Void) async throws {
        paths = paths.filter { ids.contains($0.key) && ids.count > 1 || $0.value.running != nil }
        if ids.count == 1, let id = ids.first, paths[id] == nil { return try await work(id) }
        _ = await ids.mapAtOnce { await self.start(step, on: $0, work) }
        for id in ids.sorted() { if let failure = paths[id]?.failures[step] { throw failure } }
    }

    private func start(_ step: Step, on id: DataPathID, _ work: @escaping @Sendable (DataPathID) async throws -> Void) async {
        let path = paths[id] ?? Path()
        if let running = path.running {
            if running != step { paths[id]?.skipped = step }
            return
        }
        guard path.skipped ?? step == step else { return }
        paths[id] = Path(running: step, failures: path.failures)
        let task = Task {
            let deadline = ContinuousClock.now + timeout
            do {
                try await work(id)
                paths[id]?.failures[step] = ContinuousClock.now < deadline ? nil : DiskIsSlow()
            } catch { paths[id]?.failures[step] = error }
            paths[id]?.running = nil
        }
        guard path.failures[step] == nil else { return }
        await task.value(until: .now + timeout)
        if paths[id]?.running != nil { paths[id]?.failures[step] = DiskIsSlow() }
    }
}
