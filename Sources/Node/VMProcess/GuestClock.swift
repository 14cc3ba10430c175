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

    /// - Parameter isCheckpointing: Whether the guest is paused many times a second. A pause then does not cancel an update.
    func follow(_ event: QMPEvent.Kind, isCheckpointing: Bool = false) {
        switch event {
        case .stop:
            pausedAt = pausedAt ?? .now
            if !isCheckpointing { cancel() }
        case .resume:
            if let pausedAt { lag += ContinuousClock.now - pausedAt }
            pausedAt = nil
            if isCheckpointing, lag < Self.longPause { return }
            cancel()
            if lag >= Self.longPause { update = Task { await self.set(logLevel: isCheckpointing ? .debug : .info) } }
            if isCheckpointing { lag = .zero }
        default: break
        }
    }

    /// Cancels a pending update.
    func cancel() { update?.cancel() }

    private func set(logLevel: Logger.Level) async {
        var problem = "The guest agent does not respond."
        attempts: for await _ in ticks(every: Self.delay, isExact: true).prefix(Self.attempts) {
            do { guard try await monitor.isAgentThere else { return } } catch {
                problem = "\(error)"
                continue
            }
            switch await GuestAgent.setClock(at: agentSocket, within: .seconds(5)) {
            case .set:
                if !Task.isCancelled { lag = .zero }
                return logger.log(level: logLevel, "guest clock set")
            case .failed(let reason):
                problem = reason
                break attempts
            case .unresponsive: continue
            }
        }
        if !Task.isCancelled { logger.notice("failed to set the guest clock", metadata: ["reason": "\(problem)"]) }
    }
}
