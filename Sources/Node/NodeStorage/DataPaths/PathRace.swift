import Executors

/// Sends a read-only request to several data paths, and waits for the first useful response.
enum PathRace {
    struct Outcome<Value: Sendable>: Sendable {
        var values: [DataPathID: Value] = [:]
        /// The first failure of a path.
        var failure: (any Error)?
    }

    /// Returns when a response is useful or all requests have ended. It cancels the other requests and does not wait for them.
    static func run<Path: Sendable, Value: Sendable>(
        on paths: [DataPathID: Path], until isUseful: @Sendable (Value) -> Bool,
        request: @escaping @Sendable (Path) async throws -> Value
    ) async -> Outcome<Value> {
        let responses = Inbox<Outcome<Value>>()
        // A task group would wait for a login, which ignores cancellation.
        let tasks = paths.map { id, path in
            Task<Void, Never> {
                var response = Outcome<Value>()
                do { response.values[id] = try await request(path) } catch { response.failure = error }
                responses.put(response)
            }
        }
        defer { for task in tasks { task.cancel() } }
        var outcome = Outcome<Value>()
        for await response in responses.prefix(tasks.count) {
            outcome.values.merge(response.values) { $1 }
            outcome.failure = outcome.failure ?? response.failure
            if response.values.values.contains(where: isUseful) { break }
        }
        return outcome
    }
}
