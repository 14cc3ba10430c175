public import Foundation

/// Somebody who signs in: at the console in the browser, or with a token from programs.
public struct ClusterUser: Hashable, Sendable, Codable {
    /// At most so many are kept: every copy of the configuration has them all.
    public static let mostUsers = 256
    public static let mostTokens = 16

    public var name: UserName
    public var role: UserRole
    public var credential: Credential
    /// When the credential was set. Sessions that began before are over.
    public var credentialSince: WallTime
    /// In the order in which they were made.
    public var tokens: [AccessToken] = []
    /// The role holds for machines with one of these, and for nothing else; nil for all there is.
    public var tags: [MachineTag]?
    /// nil for the password alone.
    public var secondFactor: SecondFactor?
    /// Whether nothing can be done without ``secondFactor`` but to set it up; nil for not.
    public var needsSecondFactor: Bool?

    /// When the user last signed in at the identity provider, accurate to a day; nil for other users.
    public var confirmedAt: WallTime?

    /// The state of the account at the identity provider; nil until the user's first sign-in at level 26.
    public var providerGrant: ProviderGrant?

    /// Set while a directory user has no access.
    public var suspension: UserSuspension?

    /// The last ``DirectoryAccount/passwordVersion`` of a directory user; nil until the first lookup at level 26.
    public var passwordVersion: Int64?

    /// The ID of the account of a directory user; nil for other users.
    public var directoryID: String? { if case .directory(let id) = credential { id } else { nil } }

    /// The message for an external account whose name belongs to another user.
    public static func nameConflict(_ name: UserName) -> String {
        "Another user named \(name) already exists. An administrator can remove that user: apus user remove \(name)"
    }

    /// For how many days after a sign-in the tokens of a single sign-on user work.
    public static let providerTokenDays = 30

    /// Whether the user's tokens work. A single sign-on user needs a recent sign-in, and an account that the provider still confirms.
    public func hasCurrentSignIn(at now: WallTime) -> Bool {
        guard case .provider = credential, let confirmedAt else { return true }
        if let providerGrant, providerGrant.isRejected || providerGrant.validUntil <= now { return false }
        return abs(now.date.timeIntervalSince(confirmedAt.date)) < Double(Self.providerTokenDays) * 86_400
    }

    /// How a user proves to be the one.
    public enum Credential: Hashable, Sendable, Codable {
        case password(hash: PasswordHash)
        /// The node that is asked decides, by PAM: its own users, or whatever directory it knows.
        case host
        /// A provider of OpenID Connect lets him in, who is this one there.
        case provider(issuer: String, subject: String)
        /// The directory checks the password of the account with this objectGUID or entryUUID.
        case directory(id: String)
    }

    public init(name: UserName, role: UserRole, credential: Credential, credentialSince: WallTime) {
        self.name = name
        self.role = role
        self.credential = credential
        self.credentialSince = credentialSince
    }
}

/// What somebody may do. Each role may do all that the ones before it may.
public enum UserRole: String, Hashable, Sendable, Codable, OrderedCases {
    /// Looks at everything.
    case reader
    /// Creates, runs, moves and deletes machines, and validates.
    case `operator`
    /// Changes the cluster, its nodes and its users, too.
    case administrator
}

/// A password as it is kept, by scrypt (RFC 7914): it can be compared with, and not be read back.
public struct PasswordHash: Hashable, Sendable, Codable {
    public var salt: Data
    public var key: Data
    /// Scrypt's N, a power of two. Its r is 8 and its p is 1.
    public var rounds: Int
    public init(salt: Data, key: Data, rounds: Int) {
        self.salt = salt
        self.key = key
        self.rounds = rounds
    }
}

/// Lets a program act for its user. The token itself is never kept, only its hash.
public struct AccessToken: Hashable, Sendable, Codable {
    /// What it is for: "grafana". Each of a user's tokens has another one.
    public var label: TokenLabel
    /// SHA-256 of the token, hexadecimal.
    public var hash: String
    /// The most that may be done with it; never more than its user may.
    public var role: UserRole
    /// nil: until it is removed.
    public var expiresAt: WallTime?
    public init(label: TokenLabel, hash: String, role: UserRole, expiresAt: WallTime?) {
        self.label = label
        self.hash = hash
        self.role = role
        self.expiresAt = expiresAt
    }
}

/// What is to be different about a user; what is absent stays.
public struct UserChange: Hashable, Sendable, Codable {
    public var name: UserName
    public var role: UserRole?
    public var credential: ClusterUser.Credential?
    /// When ``credential`` was set, if that was before: a user who comes along into a new cluster stays signed in.
    public var credentialSince: WallTime?
    /// ``ClusterUser/tags``; empty for all machines.
    public var tags: [MachineTag]?
    public var secondFactor: SecondFactor.Change?
    public var needsSecondFactor: Bool?
    public init(
        name: UserName, role: UserRole? = nil, credential: ClusterUser.Credential? = nil, credentialSince: WallTime? = nil,
        tags: [MachineTag]? = nil, secondFactor: SecondFactor.Change? = nil, needsSecondFactor: Bool? = nil
    ) {
        self.secondFactor = secondFactor
        self.needsSecondFactor = needsSecondFactor
        self.name = name
        self.role = role
        self.credential = credential
        self.credentialSince = credentialSince
        self.tags = tags
    }

    /// Makes somebody who is known elsewhere a user with the same rights here; tokens come by themselves.
    public init(bringing user: ClusterUser) {
        self.init(
            name: user.name, role: user.role, credential: user.credential, credentialSince: user.credentialSince, tags: user.tags,
            secondFactor: user.secondFactor.map { .set(factor: $0) }, needsSecondFactor: user.needsSecondFactor)
    }
}

/// The name with which a user signs in: as a login or a mail address, in small letters.
public struct UserName: OperatorName {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "user name" }

    /// Not the rules of host names: directories have names like `anna.meier` and `anna@example.org`.
    public init(_ text: String) throws(InvalidName) {
        let isAllowed = text.utf8.allSatisfy { $0.isSmallLetterOrDigit || "._-@".utf8.contains($0) }
        guard isAllowed, (1...64).contains(text.utf8.count), text.utf8.first?.isSmallLetterOrDigit == true || text.first == "_" else {
            throw InvalidName(
                noun: Self.noun, text: text,
                rule: "use 1 to 64 lowercase letters, digits, dots, hyphens, _ and @, starting with a letter, a digit or _")
        }
        self.init(unchecked: text)
    }
}

/// What an access token is for.
public struct TokenLabel: OperatorName {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "token name" }
}
