import ClusterModel
public import Foundation

/// What is told of a user.
public struct UserStatus: Hashable, Described {
    public var name: UserName
    public var role: UserRole
    /// Whether PAM on the node that handles the sign-in checks the password.
    public var signsInWithHost: Bool
    public var tokens: [Token]
    /// Limits the role to VMs with one of these tags. Absent for no limit.
    public var tags: [MachineTag]?
    /// Whether the user signs in through an OpenID Connect provider. Absent means false.
    public var signsInWithProvider: Bool?
    /// Whether the user signs in with an Active Directory or LDAP account. Absent means false.
    public var signsInWithDirectory: Bool?
    /// Why a directory user has no access. Absent if the user has access.
    public var accessProblem: String?
    /// Whether the user has set up two-factor authentication. Absent means false.
    public var hasSecondFactor: Bool?
    /// Whether two-factor authentication is required for the user. Absent means false.
    public var needsSecondFactor: Bool?
    /// Send it with a change, to protect against concurrent changes.
    public var revision: Revision?

    public struct Token: Hashable, Sendable, Codable {
        public var label: TokenLabel
        /// Highest role that the token grants.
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
public struct UserRequest: Hashable, Described {
    /// In characters. Longer ones are no safer, and cost every sign-in.
    public static let passwordLengths = 8...256

    /// Required for a new user.
    public var role: UserRole?
    /// 8 to 256 characters. A new user requires a password or signsInWithHost.
    public var password: Secret?
    /// Whether PAM on the node that handles the sign-in checks the password.
    public var signsInWithHost: Bool?
    /// Limits the role to VMs with one of these tags. An empty list removes the limit.
    public var tags: [MachineTag]?
    /// If true, the user must set up two-factor authentication before doing anything else.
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
public struct SecondFactorRequest: Hashable, Described {
    /// TOTP key (RFC 6238), in Base32.
    public var key: Secret
    /// Current TOTP code for the key.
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
public struct RecoveryWords: Hashable, Described {
    /// One-time recovery codes. Each replaces a TOTP code once. They are returned only in this response.
    public var words: [String]
    public init(words: [String]) { self.words = words }
}

public struct AccessTokenRequest: Hashable, Sendable, Codable {
    /// Label that describes the purpose of the token.
    public var label: TokenLabel
    /// Highest role that the token grants. Absent for the role of the user.
    public var role: UserRole?
    /// If absent, the token is valid until you revoke it.
    public var lifetimeDays: Int?
    public init(label: TokenLabel, role: UserRole? = nil, lifetimeDays: Int? = nil) {
        self.label = label
        self.role = role
        self.lifetimeDays = lifetimeDays
    }
}

public struct AccessTokenReply: Hashable, Described {
    /// API token for the Authorization: Bearer header on the web console port. It is returned only in this response.
    public var token: Secret
    /// CA certificate for verifying the nodes, in PEM format.
    public var authority: String
    public var expires: Date?
    public init(token: Secret, authority: String, expires: Date?) {
        self.token = token
        self.authority = authority
        self.expires = expires
    }
}
