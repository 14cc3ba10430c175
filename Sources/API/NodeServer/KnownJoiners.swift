import Synchronization

/// From where a good word came to a free node. What makes it a member is long, and read from there alone.
final class KnownJoiners: Sendable {
    private let addresses = Mutex<[CallerAddress: ContinuousClock.Instant]>([:])
    /// Longer than forming a cluster takes.
    private static let memory = Duration.seconds(900)

    func add(_ address: CallerAddress) {
        addresses.withLock { addresses in
            addresses = addresses.filter { $0.value > .now }
            addresses[address] = .now + Self.memory
        }
    }
    func contains(_ address: CallerAddress) -> Bool { addresses.withLock { $0[address].map { $0 > .now } ?? false } }
}
