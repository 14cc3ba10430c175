/// What takes its time to find out, as it was a while ago: whoever watches the cluster asks often, and must not wait for a node or a SAN that does
/// not answer.
package actor Outlook<Value: Sendable> {
    /// nil while it is not known.
    package private(set) var known: Value?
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
            asking = nil
        }
    }

    package func close() { asking?.cancel() }
}
