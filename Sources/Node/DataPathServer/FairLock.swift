import Foundation

/// A lock that a waiting thread gets before its holder can take it again.
///
/// A busy event loop releases its lock only for microseconds, so a plain mutex could starve the other thread.
final class FairLock: Sendable {
    private let turnstile = NSLock()
    private let inner = NSLock()

    func lock() { turnstile.withLock { inner.lock() } }
    func unlock() { inner.unlock() }
}
