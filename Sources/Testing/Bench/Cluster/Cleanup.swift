import Executors

/// Runs `body`, and then `cleanup` even after a failure. It throws the first error, because a lab removes any leftovers when it ends.
func withCleanup<Value>(_ body: () async throws -> Value, cleanup: () async throws -> Void) async throws -> Value {
    let result = await Result(of: { try await body() })
    do { try await cleanup() } catch { if case .success = result { throw error } }
    return try result.get()
}
