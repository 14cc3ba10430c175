/// Identifies an iSCSI session through which a node uses the volumes. It contains no credentials.
///
/// A fence closes these sessions if they delay its reset (decision 0092).
public struct InitiatorPort: Hashable, Sendable, Codable {
    /// The iSCSI name of the target.
    public var target: String
    /// The iSCSI name of the node.
    public var initiator: String
    /// The 48-bit initiator session ID (ISID).
    public var sessionID: UInt64

    /// The number of ports that the configuration stores for one node.
    public static let limit = 64

    /// Creates a port from the names and the ISID of a session.
    public init(target: String, initiator: String, sessionID: UInt64) {
        self.target = target
        self.initiator = initiator
        self.sessionID = sessionID
    }
}
