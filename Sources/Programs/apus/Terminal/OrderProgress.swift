import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeClient
import Synchronization

/// How far a long order is, for whoever watches. The order itself tells what goes wrong.
enum OrderProgress {
    /// The latest status of the task that this command waits for.
    private static let task = Mutex<ClusterTask?>(nil)

    /// - Parameters:
    ///   - note: Asked every second; nil for nothing to say.
    ///   - farewell: What Ctrl-C says, which ends the command and not the order.
    static func showing<Result>(
        _ note: @escaping @Sendable () async throws -> String?, farewell: String, _ order: () async throws -> Result
    ) async throws -> Result {
        guard Console.isWatched else { return try await order() }
        let interrupt = await InterruptSignal { _ in
            let commands = task.withLock { $0 }.map { "The task continues in the background. " + TaskText.commands(for: $0) }
            leave(saying: commands ?? farewell)
        }
        defer { interrupt.stop() }
        return try await showing(note, order)
    }

    /// The same where Ctrl-C ends the order, whose answer then says so. A second one does not wait for that.
    ///
    /// - Parameters:
    ///   - what: Is being ended: "the backup".
    ///   - cancel: Has the node end it. Refused as long as the node does not know of it.
    static func showing<Result>(
        _ note: @escaping @Sendable () async throws -> String?, ending what: String, by cancel: @escaping @Sendable () async throws -> Void,
        _ order: () async throws -> Result
    ) async throws -> Result {
        let requests = Inbox<Void>()
        let interrupt = await InterruptSignal { isFirst in
            guard isFirst else { leave(saying: "Stopped waiting. The node is still canceling \(what).") }
            ProgressOutput().print("Canceling \(what). Press Ctrl-C again to exit without waiting.")
            requests.put(())
        }
        let ending = Task { for await _ in requests { await end(cancel) } }
        defer {
            ending.cancel()
            interrupt.stop()
        }
        return try await showing(note, order)
    }

    /// Until the order has ended, and this is cancelled: whoever presses Ctrl-C at once means the order that is on its way to the node.
    private static func end(_ cancel: @Sendable () async throws -> Void) async {
        do {
            try await retry(within: nil, every: .milliseconds(200)) {
                try await cancel()
            } if: {
                ($0 as? APIError)?.code == .refused
            }
        } catch {
            // A canceled task means that the operation has already ended.
            if !Task.isCancelled { ProgressOutput().print("Cannot cancel the operation: \(error)") }
        }
    }

    private static func showing<Result>(
        _ note: @escaping @Sendable () async throws -> String?, _ order: () async throws -> Result
    ) async throws -> Result {
        guard Console.isWatched else { return try await order() }
        let progress = Task {
            for await _ in ticks(every: .seconds(1)) {
                var text = task.withLock { $0 }.flatMap { task in TaskText.progress(task).map { "\(task.title): \($0)" } }
                if text == nil { text = try? await note() }
                if let text, !Task.isCancelled { ProgressOutput.terminal.setStatus(text) }
            }
        }
        defer {
            progress.cancel()
            task.withLock { $0 = nil }
            ProgressOutput.terminal.setStatus("")
        }
        return try await TaskRequest.observing(with: { status in task.withLock { $0 = status } }, order)
    }

    /// Shows the progress that the task of a request reports.
    static func showingTask<Result>(_ request: () async throws -> Result) async throws -> Result {
        try await showing({ task.withLock { $0?.title } }, farewell: "The task continues in the background. See: apus tasks", request)
    }

    private static func leave(saying farewell: String) -> Never {
        ProgressOutput().print(farewell)
        Foundation.exit(130)
    }

    /// Shows the progress of a long operation on a VM.
    static func showing<Result>(_ name: VMName, on client: NodeClient, _ request: () async throws -> Result) async throws -> Result {
        let note = { @Sendable in try await client.waiting(.seconds(5)).machine(name).note }
        let farewell = "The operation continues in the background. To see its progress, run: apus vm show \(name)"
        return try await showing(note, farewell: farewell, request)
    }
}
