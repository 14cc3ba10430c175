import ClusterModel

public struct ReceiverStatus: Hashable, Described {
    /// The receiver, without its secret or password.
    public var receiver: NotificationReceiver
    /// Whether a secret or password is set. Its value is never returned.
    public var hasSecret: Bool
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?
    /// Events up to this ID were sent, or occurred before the receiver was added. Some later events may have been sent too.
    public var sentUpTo: UInt64
    /// Why delivery to the receiver has been failing.
    public var problem: String?
    public init(_ record: ReceiverRecord) {
        receiver = record.receiver
        receiver.secret = nil
        hasSecret = record.receiver.secret != nil
        revision = record.receiver.revision
        sentUpTo = record.sentUpTo
        problem = record.problem
    }
}

public struct SetReceiverRequest: Hashable, Described {
    /// Replaces any receiver with the same name.
    public var receiver: NotificationReceiver
    /// Keep the current secret or password. Allowed only if the destination does not change.
    public var keepsSecret: Bool?
    public init(receiver: NotificationReceiver, keepsSecret: Bool? = nil) {
        self.receiver = receiver
        self.keepsSecret = keepsSecret
    }
}

/// What one node hears from a receiver.
public struct ReceiverAnswer: Hashable, Described {
    /// The node that sent the test.
    public var node: NodeName
    /// Response of the receiver. Absent if it did not accept the test.
    public var answer: String?
    public var problem: String?
    public init(node: NodeName, answer: String?, problem: String?) {
        self.node = node
        self.answer = answer
        self.problem = problem
    }
}
