import ClusterModel

/// How long each step of a migration may last without progress.
///
/// The timeouts grow with the guest's memory, and with the time that the destination needed to prepare, which reveals a slow host.
public struct MigrationTimeouts: Hashable, Sendable {
    /// Starting and reading the dirty log takes time in proportion to the guest's memory: 60 s per TiB are allowed.
    private let memoryAllowance: Duration
    private var slowHostAllowance = Duration.zero

    /// Creates the timeouts for a guest of this size.
    public init(memoryBytes: UInt64) { memoryAllowance = .milliseconds(((memoryBytes >> 20) * 60_000) >> 20) }

    /// Adapts the timeouts to the time that the preparation took. Up to 3 s is normal.
    public mutating func notePreparation(took duration: Duration) { slowHostAllowance = max(duration - .seconds(3), .zero) * 2 }

    /// For the destination to start QEMU.
    public var preparing: Duration { scaled(.seconds(30)) }
    /// For the next byte of memory to be sent.
    public var stalled: Duration { scaled(.seconds(10)) }
    /// For QEMU to continue at the switchover, or to answer a command.
    public var command: Duration { scaled(.seconds(5)) }
    /// For QEMU to end a cancelled transfer.
    public var ending: Duration { scaled(.seconds(10)) }
    /// For the destination to answer the request to resume.
    public var resuming: Duration { scaled(.seconds(60)) }
    /// For the last memory and the device state, which normally fit into the allowed blackout.
    public func deviceState(_ order: MigrationOrder) -> Duration { scaled(.seconds(3) + .milliseconds(4 * order.maxBlackoutMilliseconds)) }

    /// The longest time that a step with this timeout may take while QEMU or the destination is busy with it.
    public static func limit(for timeout: Duration) -> Duration { timeout * 10 }

    private func scaled(_ base: Duration) -> Duration { base + memoryAllowance + slowHostAllowance }
}
