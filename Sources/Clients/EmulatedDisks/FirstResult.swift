import Foundation

/// Waits for work that cannot be canceled. The work continues after a timeout or a cancellation.
///
/// - Returns: nil after a timeout or a cancellation.
func firstResult<Value: Sendable>(within limit: Duration, of start: (@escaping @Sendable (Value) -> Void) -> Void) async -> Value? {
    let (values, continuation) = AsyncStream.makeStream(of: Value.self)
    start { continuation.yield($0) }
    return await withTaskGroup(of: Void.self) { group in
        defer { group.cancelAll() }
        group.addTask {
            try? await Task.sleep(for: limit)
            continuation.finish()
        }
        for await value in values { return value }
        return nil
    }
}

/// Runs blocking calls on a separate thread.
func runBlocking<Value: Sendable>(
    on disk: String, within limit: Duration, _ work: @escaping @Sendable () throws -> Value
) async throws -> Value {
    try Task.checkCancellation()
    let result: Result<Value, any Error>? = await firstResult(within: limit) { finish in
        Thread.detachNewThread { finish(Result(catching: work)) }
    }
    if let result { return try result.get() }
    try Task.checkCancellation()
    throw EmulatedDiskError("\(disk) did not respond within \(limit). Check the health of the storage.")
}
