/// What the identity provider last reported about the account of a single sign-on user (decision 0135).
public struct ProviderGrant: Hashable, Sendable, Codable {
    /// How long API tokens work after the provider has confirmed the account. It bridges an outage of the provider.
    public static let validSeconds = 86_400.0
    /// The time between two checks of an account.
    public static let checkInterval = Duration.seconds(900)
    /// Bounds the size of the replicated configuration.
    public static let refreshTokenByteLimit = 8_192

    /// The token for the next check; nil if the provider issued none, or has rejected it.
    public var refreshToken: Secret?
    /// When the user's API tokens stop working, unless the provider confirms the account again.
    public var validUntil: WallTime
    /// True if the provider has rejected the account. Only a sign-in clears it.
    @OmittedIfFalse public var isRejected = false

    public init(refreshToken: Secret?, validUntil: WallTime, isRejected: Bool = false) {
        (self.refreshToken, self.validUntil, self.isRejected) = (refreshToken, validUntil, isRejected)
    }
}

/// The result of a contact with the identity provider.
public enum ProviderCheck: Hashable, Sendable, Codable {
    /// The user has signed in.
    case signedIn(refreshToken: Secret?)
    /// The provider has accepted the token `used`. `isConfirmed` is false if the rest of its response could not be verified.
    case renewed(used: Secret, refreshToken: Secret, isConfirmed: Bool)
    /// The provider has rejected the token `used`, or none of the account's groups has a role.
    case rejected(used: Secret)
}
