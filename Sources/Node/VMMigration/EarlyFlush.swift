import Executors
import Logging

/// Flushes the volumes of a VM repeatedly while its switchover is near, because a flush in the pause also waits for the data of other VMs.
///
/// It ends when it is released. Nothing waits for it, because the storage may not respond.
final class EarlyFlush: Sendable {
    private let task: Task<Void, Never>

    init(logger: Logger, flush: @escaping @Sendable () async throws -> Void) {
        task = Task {
            let start = ContinuousClock.now
            while true {
                let began = ContinuousClock.now
                do { try await flush() } catch {
                    if !Task.isCancelled {
                        logger.info("failed to flush the volumes before a switchover", metadata: ["reason": "\(error)"])
                    }
                    return
                }
                // Slow storage spends at most a third of its time on these flushes, and they become rare in a slow migration.
                guard await pause(for: max(.milliseconds(25), (.now - began) * 2, (.now - start) / 10)) else { return }
            }
        }
    }

    deinit { task.cancel() }
}
