/// An administrator's acceptance of a known warning. While it exists, the warning does not affect the verdict (decision 0115).
public struct Acknowledgment: Hashable, Sendable, Codable {
    /// The most acknowledgments of a cluster. A witness write contains the whole configuration.
    public static let limit = 100
    /// The maximum length of the reason and of the stored message, in Unicode scalars.
    public static let textLimit = 500

    /// The ID of the warning.
    public var id: String
    /// What the warning affects.
    public var kind: ProtectionProblem.Kind
    /// The node that the warning is about.
    public var node: NodeName?
    /// The text of the warning.
    public var message: String
    /// The user who acknowledged the warning.
    public var user: String
    /// Why the user accepts the warning.
    public var reason: String
    /// When the warning was acknowledged, in milliseconds since 1970.
    public var acknowledgedAt: WallTime

    /// Creates the acknowledgment of a warning.
    public init(of warning: ProtectionProblem, id: String, user: String, reason: String, at time: WallTime) {
        (self.id, kind, node) = (id, warning.kind, warning.node)
        message = String(String.UnicodeScalarView(warning.message.unicodeScalars.prefix(Self.textLimit)))
        (self.user, self.reason, acknowledgedAt) = (user, reason, time)
    }

    /// Returns why a reason is invalid, or nil if it is valid.
    public static func problem(ofReason reason: String) -> String? {
        let scalars = reason.unicodeScalars
        if scalars.allSatisfy(\.properties.isWhitespace) { return "Specify why you accept the warning." }
        guard scalars.count > textLimit || scalars.contains(where: { $0.properties.generalCategory == .control }) else { return nil }
        return "The reason must be one line of at most \(textLimit) characters."
    }
}

/// A change of ``ClusterState/acknowledgments``. Each change is safe to repeat.
public enum AcknowledgmentChange: Hashable, Sendable, Codable {
    /// Adds an acknowledgment, or replaces the one with its ID.
    case add(acknowledgment: Acknowledgment)
    /// Removes an acknowledgment at the request of a user.
    case withdraw(id: String)
    /// Removes an acknowledgment whose warning has ended or changed.
    case expire(id: String)
}
