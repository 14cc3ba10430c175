import Synchronization

/// The detailed status of a job, for an endpoint that streams it.
public final class StatusFeed<Status: Sendable>: Sendable {
    private let state: Mutex<(status: Status, isClosed: Bool)>
    private let followers = Followers<Status>()

    /// Creates a feed with its first status.
    public init(_ first: Status) { state = Mutex((first, false)) }

    /// The latest status.
    public var status: Status { state.withLock { $0.status } }

    /// Changes the status and sends it to the followers.
    public func update(_ change: (inout Status) -> Void) {
        state.withLock { state in
            guard !state.isClosed else { return }
            change(&state.status)
            followers.tell(state.status)
        }
    }

    /// Sends the last status and ends the streams. Call it after the job has finished, so that a client can start the next one at once.
    public func close(_ change: (inout Status) -> Void) {
        update(change)
        state.withLock { $0.isClosed = true }
        followers.end()
    }

    /// Streams the current status and each change.
    public func follow() -> Followers<Status>.Stream {
        state.withLock { $0.isClosed ? Followers.over($0.status) : followers.follow(from: $0.status) }
    }
}
