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
}
