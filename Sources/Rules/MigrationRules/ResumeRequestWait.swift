/// Decides how long a destination that owns a received VM waits for the source's resume request.
///
/// The request carries the frames that the guest has missed. A guest that resumes without them receives newer frames first.
public struct ResumeRequestWait: Hashable, Sendable {
    /// It starts when the destination learns that it owns the VM, because the source cannot send the request before the commit.
    public static let timeout = Duration.seconds(5)

    private var ownedSince: Duration?

    public init() {}

    /// Whether the destination resumes the guest without the request. The first call starts the timeout.
    ///
    /// - Parameter expectsFrames: Whether the VM has an adapter and the source is online.
    public mutating func isOver(expectsFrames: Bool, at now: Duration) -> Bool {
        let start = ownedSince ?? now
        ownedSince = start
        return !expectsFrames || now - start >= Self.timeout
    }
}
