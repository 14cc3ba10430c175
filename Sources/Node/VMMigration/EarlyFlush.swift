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
            var delay = Duration.zero
            do {
                try await poll(within: nil, every: delay) {
                    let began = ContinuousClock.now
                    try await flush()
                    // Slow storage spends at most a third of its time on these flushes, and they become rare in a slow migration.
                    delay = max(.milliseconds(25), (.now - began) * 2, (.now - start) / 10)
                    return false
                }
            } catch {
                if !Task.isCancelled { logger.info("failed to flush the volumes before a switchover", metadata: ["reason": "\(error)"]) }
            }
        }
    }

    deinit { task.cancel() }
}
