/// A name that a directory user enters to sign in: `alice`, `alice@example.org` or `EXAMPLE\alice`, in any letter case.
public struct DirectoryLogin: Hashable, Sendable {
    /// The name without the `DOMAIN\` prefix, in lowercase.
    public let name: UserName
    /// The domain before the backslash, in lowercase.
    public let domain: String?

    /// Accepts only the characters of user names. LDAP ignores spaces and Unicode variants, which would defeat the sign-in limits.
    public init?(_ text: String) {
        let parts = text.lowercased().split(separator: "\\", omittingEmptySubsequences: false).map { try? UserName(String($0)) }
        guard parts.count <= 2, !parts.contains(nil), let last = parts.last, let name = last else { return nil }
        self.name = name
        domain = parts.count == 2 ? parts[0]?.rawValue : nil
    }

    /// The name without any domain. All spellings of a user share it.
    public var shortName: String { String(name.rawValue.prefix { $0 != "@" }) }
    /// The domain after the `@`.
    public var suffix: String? { name.rawValue.firstIndex(of: "@").map { String(name.rawValue[$0...].dropFirst()) } }
}

/// Why a directory account has no access.
public enum DirectoryDenial: String, Error, Hashable, Sendable, Codable, CaseIterable {
    case missing, disabled, expired
    case noGroup = "no-group"

    /// The reason as a sentence.
    public var explanation: String {
        switch self {
        case .missing: "The account was not found in the directory."
        case .disabled: "The account is disabled in the directory."
        case .expired: "The account has expired in the directory."
        case .noGroup: "The account is in no group that has a role."
        }
    }
}

/// What the directory reports about an account.
public struct DirectoryAccount: Hashable, Sendable {
    /// The objectGUID or entryUUID. It survives a rename, and a recreated account gets a new one.
    public var id: String
    /// The distinguished name.
    public var dn: String
    /// The sAMAccountName, or the value of the user attribute.
    public var name: String
    /// Whether an administrator has disabled the account.
    public var isDisabled: Bool
    /// When the account expires; nil for never.
    public var expiresAt: WallTime?
    /// The mapped groups that contain the account, spelled as in the settings.
    public var groups: [String]
    /// A number that increases with each password change. It is 0 while a reset forces a change, and nil if it is unknown.
    public var passwordVersion: Int64?
    /// Why the directory would reject the correct password, as sentences.
    public var signInWarnings: [String] = []

    /// Creates an account.
    public init(id: String, dn: String, name: String, isDisabled: Bool = false, expiresAt: WallTime? = nil, groups: [String]) {
        self.id = id
        self.dn = dn
        self.name = name
        self.isDisabled = isDisabled
        self.expiresAt = expiresAt
        self.groups = groups
    }

    /// The name of its Apus user; nil if the account name has characters that user names cannot contain.
    public var userName: UserName? { try? UserName(name.lowercased()) }
}

/// The rights that a directory account gets from its groups.
public struct DirectoryRights: Hashable, Sendable, Codable {
    /// The highest role of its groups.
    public var role: UserRole
    /// The tag limit; nil for all VMs.
    public var tags: [MachineTag]?

    /// Creates rights. An empty list of tags means no limit.
    public init(role: UserRole, tags: [MachineTag]? = nil) {
        self.role = role
        self.tags = tags?.isEmpty == true ? nil : tags
    }
}

/// Records that a directory user has lost access.
public struct UserSuspension: Hashable, Sendable, Codable {
    /// After this many days, a suspended user is removed.
    public static let retentionDays = 30

    /// Why the user has no access.
    public var reason: DirectoryDenial
    /// When the user lost access.
    public var since: WallTime

    /// Creates a suspension.
    public init(reason: DirectoryDenial, since: WallTime) {
        self.reason = reason
        self.since = since
    }
}

/// A change of the directory settings or of a directory user. Cases and labels are part of the log format.
public enum DirectoryChange: Hashable, Sendable, Codable {
    /// Replaces the settings. nil removes them and all directory users.
    case configure(settings: DirectorySettings?)
    /// An account has signed in. Creates or updates its user, and replaces a directory user that had the name before.
    case admit(id: String, name: UserName, rights: DirectoryRights)
    /// A check found that an account has access. Updates its user, if there is one.
    case update(id: String, name: UserName, rights: DirectoryRights)
    /// A check found that an account has no access. Ends the sessions of its user.
    case suspend(id: String, reason: DirectoryDenial)
    /// Removes the user of an account, if it is still suspended.
    case expire(id: String)
    /// A lookup found a new ``DirectoryAccount/passwordVersion``. Unless it is the first one, revokes the sessions and tokens. Level 26.
    case recordPassword(id: String, version: Int64)
    /// The checks of a node fail, or succeed again.
    case report(node: NodeID, problem: String?)
}
