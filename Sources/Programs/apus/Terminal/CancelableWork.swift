import Executors

/// Long work that Ctrl-C cancels. The command keeps waiting for the end of the work, unless you press Ctrl-C again.
struct CancelableWork<Status: Sendable> {
    let output: ProgressOutput
    /// Tells you that the cancellation has begun.
    let notice: String
    /// Sends the cancellation. It returns the failure with which a second Ctrl-C ends the command.
    let cancel: @Sendable (Status) async -> CommandFailure

    /// - Parameters:
    ///   - start: Returns the first status. Ctrl-C does not interrupt it, because the node might already have the request.
    ///   - follow: Returns the final status.
    func run(start: () async throws -> Status, follow: @escaping @Sendable (Status) async throws -> Status) async throws -> Status {
        let interrupts = Inbox<Void>()
        let signal = await InterruptSignal { [output, notice] isFirst in
            if isFirst { output.print("\(notice) Press Ctrl-C again to exit without waiting.") }
            interrupts.put(())
        }
        defer {
            output.setStatus("")
            signal.stop()
        }
        let first = try await start()
        return try await withThrowingTaskGroup(of: Status.self) { [cancel] group in
            defer { group.cancelAll() }
            group.addTask { try await Reader.whilePresent { try await follow(first) } }
            group.addTask {
                // A second Ctrl-C takes effect only after the node has responded. Exiting earlier would withdraw the cancellation.
                var failure: CommandFailure?
                for await _ in interrupts {
                    if let failure { throw failure }
                    failure = await cancel(first)
                }
                throw CancellationError()
            }
            return try await group.next() ?? first
        }
    }
}
