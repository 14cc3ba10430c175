/// Runs `body` and then `cleanup`, also if `body` throws. It is a `defer` for asynchronous code.
public func withCleanup<Value>(_ body: () async throws -> Value, cleanup: () async throws -> Void) async throws -> Value {
    let value: Value
    do { value = try await body() } catch {
        try await cleanup()
        throw error
    }
    try await cleanup()
    return value
}
