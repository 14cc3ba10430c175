import ClusterModel

public struct ReceiverStatus: Hashable, Sendable, Codable {
    /// Without its secret or password.
    public var receiver: NotificationReceiver
    public var hasSecret: Bool
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?
    /// Events up to this number are known to have been sent, or were before its time. Some after it may have been sent, too.
    public var sentUpTo: UInt64
    /// Why it has not been reached for a while.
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

public struct SetReceiverRequest: Hashable, Sendable, Codable {
    public var receiver: NotificationReceiver
    /// Leave the secret or password as it is, for whoever changes something else. Only while it goes to the same place.
    public var keepsSecret: Bool?
    public init(receiver: NotificationReceiver, keepsSecret: Bool? = nil) {
        self.receiver = receiver
        self.keepsSecret = keepsSecret
    }
}

/// What one node hears from a receiver.
public struct ReceiverAnswer: Hashable, Sendable, Codable {
    /// The node that sent the test.
    public var node: NodeName
    /// What the other side said; nil when it did not take it.
    public var answer: String?
    public var problem: String?
    public init(node: NodeName, answer: String?, problem: String?) {
        self.node = node
        self.answer = answer
        self.problem = problem
    }
}
