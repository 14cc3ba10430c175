import Executors
import Logging
import QMP

/// Sets the guest's clock through the guest agent after a migration or a long pause. The clock stands still while the guest is paused.
///
/// The work runs in the background after the guest has resumed. A guest without an agent is left alone.
actor GuestClock {
    /// Shorter pauses add up until they reach this length.
    private static let longPause = Duration.seconds(1)
    /// Lets the guest catch up with its own work first, and skips a resume that ends at once, as when a disk fails again.
    private static let delay = Duration.seconds(1)
    private static let attempts = 3

    private let monitor: QMPClient
    private let agentSocket: String
    private let logger: Logger
    /// The time that the guest was paused since its clock was last set.
    private var lag: Duration
    private var pausedAt: ContinuousClock.Instant?
    private var update: Task<Void, Never>?

    /// - Parameter isBooting: False for an incoming or adopted QEMU, whose next resume ends a pause of unknown length.
    init(monitor: QMPClient, agentSocket: String, isBooting: Bool, logger: Logger) {
        (self.monitor, self.agentSocket, self.logger) = (monitor, agentSocket, logger)
        lag = isBooting ? .zero : Self.longPause
    }

    func follow(_ event: QMPEvent.Kind) {
        switch event {
        case .stop:
            pausedAt = pausedAt ?? .now
            cancel()
        case .resume:
            if let pausedAt { lag += ContinuousClock.now - pausedAt }
            pausedAt = nil
            cancel()
            if lag >= Self.longPause { update = Task { await self.set() } }
        default: break
        }
    }

    /// Cancels a pending update.
    func cancel() { update?.cancel() }

    private func set() async {
        var problem = "The guest agent does not respond."
        attempts: for await _ in ticks(every: Self.delay, isExact: true).prefix(Self.attempts) {
            do { guard try await monitor.isAgentThere else { return } } catch {
                problem = "\(error)"
                continue
            }
            switch await GuestAgent.setClock(at: agentSocket, within: .seconds(5)) {
            case .set:
                if !Task.isCancelled { lag = .zero }
                return logger.info("guest clock set")
            case .failed(let reason):
                problem = reason
                break attempts
            case .unresponsive: continue
            }
        }
        if !Task.isCancelled { logger.notice("failed to set the guest clock", metadata: ["reason": "\(problem)"]) }
    }
}
