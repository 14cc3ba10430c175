/// Caches the result of a slow query and refreshes it in the background, so that callers never wait for a node or a SAN.
package actor RefreshingCache<Value: Sendable> {
    /// nil while it is not known.
    package private(set) var known: Value?
    /// The age of ``known``.
    package var age: Duration? { knownSince.map { .now - $0 } }
    private var knownSince: ContinuousClock.Instant?
    private var askedAt: ContinuousClock.Instant?
    private var asking: Task<Void, Never>?

    package init() {}

    /// Has somebody look in the background, unless one did a moment ago.
    ///
    /// - Parameter look: Gets what was known before.
    package func renew(after age: Duration, _ look: @escaping @Sendable (Value?) async -> Value?) {
        if let askedAt, ContinuousClock.now - askedAt < age { return }
        guard asking == nil else { return }
        askedAt = .now
        asking = Task {
            known = await look(known)
            knownSince = known == nil ? nil : .now
            asking = nil
        }
    }

    package func close() { asking?.cancel() }
}
