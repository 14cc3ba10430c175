/// A part of a pass over one disk. Several batches are read, hashed and compressed while an earlier one is sent.
struct TransferBatch: Sendable {
    private struct Prepared {
        var index: Int
        var end: UInt64
        var writes: [ReplicaUpload.Write]
    }

    /// Limits the memory and the CPU cores of one transfer.
    private static let concurrency = 3

    /// The offset up to which the pass is complete after this batch.
    var end: UInt64
    var prepare: @Sendable () async throws -> [ReplicaUpload.Write]

    /// Prepares batches concurrently, and sends them in order, as checkpoints require.
    ///
    /// A failed read never cancels `next` or `send`, so it leaves no partial message on the connection.
    static func run(
        isolation: isolated (any Actor)? = #isolation, next: () async throws -> TransferBatch?,
        send: ([ReplicaUpload.Write], _ end: UInt64) async throws -> Void
    ) async throws {
        try await withThrowingTaskGroup(of: Prepared.self) { group in
            var ready: [Int: Prepared] = [:]
            var (started, sent) = (0, 0)
            while true {
                try Task.checkCancellation()
                while started - sent < concurrency, let batch = try await next() {
                    group.addTask { [started] in
                        let writes = try await batch.prepare()
                        return Prepared(index: started, end: batch.end, writes: writes)
                    }
                    started += 1
                }
                while ready[sent] == nil, let prepared = try await group.next() { ready[prepared.index] = prepared }
                guard let prepared = ready.removeValue(forKey: sent) else { return }
                try await send(prepared.writes, prepared.end)
                sent += 1
            }
        }
    }
}
