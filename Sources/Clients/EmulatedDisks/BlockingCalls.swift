import Executors

/// Runs blocking calls for a disk on a separate thread, and reports a timeout as an ``EmulatedDiskError``.
func runBlocking<Value: Sendable>(
    on disk: String, within limit: Duration, _ work: @escaping @Sendable () throws -> Value
) async throws -> Value {
    try Task.checkCancellation()
    if let value = try await runBlocking(within: limit, work) { return value }
    try Task.checkCancellation()
    throw EmulatedDiskError("\(disk) did not respond within \(limit). Check the health of the storage.")
}
