/// Why a call to Corosync failed. `call` is the C function, as in its manual pages.
public enum CorosyncError: Error, Hashable, Sendable, CustomStringConvertible {
    case refused(call: String, CorosyncCode)
    /// Corosync answered "try again" until the deadline. Nothing was done.
    case busy(call: String, after: Duration)
    /// Corosync did not answer until the deadline. It may still do what was asked.
    case noAnswer(call: String, after: Duration)
    /// No connection until the deadline; the last reason.
    case notConnected(after: Duration, CorosyncCode)
    case tooLarge(byteCount: Int, limit: Int)
    /// The reader of the events fell so far behind that the connection was given up rather than an event lost.
    case readerTooSlow(waitingEvents: Int)
    /// The vote was meant for a ring that is over.
    case staleRing(RingID)
    /// Corosync runs with its quorum device switched off, because the votes in corosync.conf contradict each other.
    case deviceDisabled(String)
    case invalidName(String)
    case closed(call: String)
    case cancelled(call: String)

    public var description: String {
        switch self {
        case .refused(let call, let code): "\(call) failed with \(code). \(code.advice)"
        case .busy(let call, let limit):
            "\(call) timed out: Corosync was busy for \(limit), usually because the membership is changing. Try again. If the problem "
                + "persists, check the Corosync log."
        case .noAnswer(let call, let limit):
            "\(call) timed out after \(limit): Corosync is unresponsive or was stopped. Check its process and its log."
        case .notConnected(let limit, let code): "Cannot connect to Corosync within \(limit): \(code). \(code.advice)"
        case .tooLarge(let count, let limit): "A message of \(count) bytes exceeds the limit of \(limit) bytes. Split the message."
        case .readerTooSlow(let count):
            "The connection to Corosync was closed because \(count) events were waiting to be read. This node is overloaded. Connect "
                + "again."
        case .staleRing(let ring): "The vote for ring \(ring) came too late: the membership has changed. Vote for the new ring."
        case .deviceDisabled(let name):
            "Corosync rejects the vote of the quorum device \(name): the device votes and expected_votes in corosync.conf are "
                + "inconsistent (see the Corosync log). Give the nodes at least two votes in that file and reload it."
        case .invalidName(let name): "\"\(name)\" is not a valid Corosync name. Use 1 to 127 bytes without a null byte."
        case .closed(let call): "\(call) was called on a closed connection."
        case .cancelled(let call): "\(call) was canceled."
        }
    }

    /// Whether the connection is over, so that only a new one helps.
    public var endsConnection: Bool {
        switch self {
        case .refused(_, let code): code.endsConnection
        case .readerTooSlow, .closed, .notConnected: true
        default: false
        }
    }
}
