import Lab

extension GuestConsole {
    /// Returns the 99th percentile of the write latency that a guest with `apus.writes` reports during `work`, in milliseconds.
    func writeLatencyP99(during work: () async throws -> Void) async throws -> Double {
        func lines() -> [Substring] { text.split(whereSeparator: \.isNewline).dropLast().filter { $0.hasPrefix("WRITES ") } }
        let before = lines().count
        try await work()
        let times = lines().dropFirst(before).flatMap { $0.split(separator: " ").compactMap { Double($0) } }.sorted()
        guard !times.isEmpty else { throw BenchError("The guest has written nothing: \(text.suffix(300))") }
        return times[times.count * 99 / 100] / 1_000
    }

    /// Measures ``writeLatencyP99(during:)`` in periods of 20 seconds until three in a row agree within a factor of two.
    ///
    /// - Returns: Their median, or nil if the latency does not settle within five minutes.
    func settledWriteLatencyP99() async throws -> Double? {
        var periods: [Double] = []
        for _ in 0..<15 {
            periods.append(try await writeLatencyP99 { try await Task.sleep(for: .seconds(20)) })
            let recent = periods.suffix(3).sorted()
            if recent.count == 3, recent[2] <= 2 * recent[0] { return recent[1] }
        }
        return nil
    }
}
