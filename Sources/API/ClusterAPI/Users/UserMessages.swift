import ClusterModel
public import Foundation

/// What is told of a user.
public struct UserStatus: Hashable, Sendable, Codable {
    public var name: UserName
    public var role: UserRole
    /// Whether the node's PAM decides about the password.
    public var signsInWithHost: Bool
    public var tokens: [Token]
    /// The role holds for machines with one of these alone; nil for everything.
    public var tags: [MachineTag]?
    /// Whether a provider of OpenID Connect lets the user in; nil for not.
    public var signsInWithProvider: Bool?
    /// nil for not.
    public var hasSecondFactor: Bool?
    /// nil for not.
    public var needsSecondFactor: Bool?
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?

    public struct Token: Hashable, Sendable, Codable {
        public var label: TokenLabel
        public var role: UserRole
        public var expires: Date?
        public init(label: TokenLabel, role: UserRole, expires: Date?) {
            self.label = label
            self.role = role
            self.expires = expires
        }
    }

    public init(
        name: UserName, role: UserRole, signsInWithHost: Bool, tokens: [Token], tags: [MachineTag]? = nil, hasSecondFactor: Bool? = nil,
        needsSecondFactor: Bool? = nil
    ) {
        self.tags = tags
        self.hasSecondFactor = hasSecondFactor
        self.needsSecondFactor = needsSecondFactor
        self.name = name
        self.role = role
        self.signsInWithHost = signsInWithHost
        self.tokens = tokens
    }
}

/// What is to be different; what is absent stays.
public struct UserRequest: Hashable, Sendable, Codable {
    /// In characters. Longer ones are no safer, and cost every sign-in.
    public static let passwordLengths = 8...256

    public var role: UserRole?
    public var password: Secret?
    /// The node that is asked at each sign-in has its PAM decide, instead of a password of the cluster's.
    public var signsInWithHost: Bool?
    /// The role is to hold for machines with one of these alone; none of them for everything.
    public var tags: [MachineTag]?
    /// The user can do nothing without a second factor but set one up.
    public var needsSecondFactor: Bool?
    public init(
        role: UserRole? = nil, password: Secret? = nil, signsInWithHost: Bool? = nil, tags: [MachineTag]? = nil,
        needsSecondFactor: Bool? = nil
    ) {
        self.tags = tags
        self.needsSecondFactor = needsSecondFactor
        self.role = role
        self.password = password
        self.signsInWithHost = signsInWithHost
    }
}

/// What an app and the cluster are to share, and a code that proves that the app has it.
public struct SecondFactorRequest: Hashable, Sendable, Codable {
    public var key: Secret
    public var code: String
    public init(key: Secret, code: String) {
        self.key = key
        self.code = code
    }

    /// 160 bits, as RFC 4226 recommends.
    public static func makeKey() -> Secret {
        var generator = SystemRandomNumberGenerator()
        return Secret(String((0..<32).compactMap { _ in "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".randomElement(using: &generator) }))
    }
}

/// Told this once: each replaces a code, once.
public struct RecoveryWords: Hashable, Sendable, Codable {
    public var words: [String]
    public init(words: [String]) { self.words = words }
}

public struct AccessTokenRequest: Hashable, Sendable, Codable {
    public var label: TokenLabel
    /// The most that may be done with it; nil for what the user may.
    public var role: UserRole?
    /// nil: until it is removed.
    public var lifetimeDays: Int?
    public init(label: TokenLabel, role: UserRole? = nil, lifetimeDays: Int? = nil) {
        self.label = label
        self.role = role
        self.lifetimeDays = lifetimeDays
    }
}

public struct AccessTokenReply: Hashable, Sendable, Codable {
    /// Told this once. It goes into the header `Authorization: Bearer`, at the port of a node's console.
    public var token: Secret
    /// With which nodes prove who they are, PEM.
    public var authority: String
    public var expires: Date?
    public init(token: Secret, authority: String, expires: Date?) {
        self.token = token
        self.authority = authority
        self.expires = expires
    }
}
