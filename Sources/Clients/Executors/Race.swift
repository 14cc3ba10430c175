/// Runs an operation and a rival in child tasks. The first result or error wins, and the other task is canceled and awaited.
///
/// - Parameter rival: A monitor or a server that accompanies the operation. If it returns nil, the operation decides the result.
public func race<Value: Sendable, Failure>(
    _ operation: @escaping @Sendable () async throws(Failure) -> Value,
    against rival: @escaping @Sendable () async throws(Failure) -> Value?
) async throws(Failure) -> Value {
    let first: Result<Value, Failure> = await withTaskGroup(of: Result<Value, Failure>?.self) { group in
        group.addTask {
            do throws(Failure) { return .success(try await operation()) } catch { return .failure(error) }
        }
        group.addTask {
            do throws(Failure) { return try await rival().map { .success($0) } } catch { return .failure(error) }
        }
        defer { group.cancelAll() }
        for await case let result? in group { return result }
        preconditionFailure("the operation always has a result")
    }
    return try first.get()
}
