/// An Active Directory domain or LDAP directory whose users sign in with the rights of their groups (decision 0118).
public struct DirectorySettings: Hashable, Sendable, Codable {
    /// The kind of directory, which determines the attributes that Apus reads.
    public enum Schema: String, Hashable, Sendable, Codable, CaseIterable {
        case activeDirectory = "active-directory"
        case ldap
    }

    /// The highest number of servers. A sign-in must be able to try all of them.
    public static let serverLimit = 6
    /// The valid values of ``checkIntervalSeconds``.
    public static let checkIntervals = 5...600
    /// The valid values of ``gracePeriodSeconds``.
    public static let gracePeriods = 10...86_400

    /// Kind of directory.
    public var schema: Schema
    /// Server URLs, in order of preference: ldaps://HOST[:PORT], or ldap://HOST[:PORT] for StartTLS.
    public var servers: [String]
    /// Distinguished name (DN) of the subtree that contains the users. With the ldap schema, it must also contain the groups.
    public var baseDN: String
    /// DN of a read-only account that searches the directory. Active Directory also accepts USER@DOMAIN.
    public var bindDN: String
    /// Password of the bind account. It is never returned. Omit it to keep the stored password.
    public var bindPassword: Secret?
    /// CA certificates that verify the servers, in PEM format. If absent, the CAs of the host are used.
    public var caCertificates: String?
    /// Attribute that contains the user name, for the ldap schema. The default is uid.
    public var userAttribute: String?
    /// LDAP filter that users must also match.
    public var userFilter: String?
    /// Groups and their roles. Specify a group by its name or its DN.
    public var groups: [SignOnProvider.Group]
    /// Whether all directory users must set up two-factor authentication. Absent means false.
    public var requiresSecondFactor: Bool?
    /// Seconds between two checks of the accounts. The default is 30.
    public var checkIntervalSeconds: Int?
    /// Seconds for which sessions and API tokens remain valid after the last successful check. The default is 300.
    public var gracePeriodSeconds: Int?

    /// Creates settings with the default options.
    public init(schema: Schema, servers: [String], baseDN: String, bindDN: String, bindPassword: Secret?, groups: [SignOnProvider.Group]) {
        self.schema = schema
        self.servers = servers
        self.baseDN = baseDN
        self.bindDN = bindDN
        self.bindPassword = bindPassword
        self.groups = groups
    }

    /// The time between two checks of the accounts.
    public var checkInterval: Duration { .seconds(checkIntervalSeconds ?? 30) }
    /// How long the result of a check remains valid.
    public var gracePeriod: Duration { .seconds(gracePeriodSeconds ?? 300) }

    /// The settings that the API may return.
    public var withoutPassword: DirectorySettings {
        var visible = self
        visible.bindPassword = nil
        return visible
    }

    /// Fills in an omitted password, unless that would send the stored password to another account or server.
    public func keepingPassword(of stored: DirectorySettings?) -> DirectorySettings {
        guard bindPassword == nil, let stored, stored.bindDN.lowercased() == bindDN.lowercased(),
            Set(servers.map(DirectoryServer.init)).isSubset(of: stored.servers.map(DirectoryServer.init))
        else { return self }
        var complete = self
        complete.bindPassword = stored.bindPassword
        return complete
    }

    /// Explains why the settings are invalid; nil if they are valid. Restored settings have no password, and are valid.
    public var problem: String? { connectionProblem ?? searchProblem ?? groupProblem ?? timingProblem }

    private var connectionProblem: String? {
        guard (1...Self.serverLimit).contains(servers.count) else { return "Specify 1 to \(Self.serverLimit) directory servers." }
        if let invalid = servers.first(where: { DirectoryServer($0) == nil }) {
            // A URL with a login must not appear in logs.
            let url = invalid.contains("@") ? "A URL with a login" : "\"\(invalid.prefix(200))\""
            return "\(url) is not a valid directory server. Use ldaps://HOST[:PORT], or ldap://HOST[:PORT] for StartTLS."
        }
        guard Set(servers.map(DirectoryServer.init)).count == servers.count else { return "Specify each directory server only once." }
        guard Self.isText(bindDN) else { return "Specify the bind account, for example cn=apus,dc=example,dc=org or apus@example.org." }
        // A bind with an empty password is anonymous, and succeeds (RFC 4513, section 5.1.2).
        if let bindPassword, !(1...1_024).contains(bindPassword.exposed.utf8.count) {
            return "The password of the bind account must have 1 to 1024 bytes."
        }
        guard let caCertificates else { return nil }
        if caCertificates.contains("PRIVATE KEY") { return "The CA certificates contain a private key. Specify only the certificates." }
        return caCertificates.contains("-----BEGIN CERTIFICATE-----") && caCertificates.utf8.count <= 16 << 10
            ? nil : "The CA certificates must be in PEM format, with at most 16 KiB."
    }

    private var searchProblem: String? {
        guard Self.isText(baseDN), baseDN.contains("=") else { return "Specify the base DN, for example dc=example,dc=org." }
        if let userAttribute {
            guard schema == .ldap else { return "The user attribute applies only to the ldap schema." }
            let isName = userAttribute.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
            guard isName, (1...64).contains(userAttribute.count) else { return "The user attribute must be an attribute name such as uid." }
        }
        if let userFilter, !Self.isText(userFilter) || !Self.isOneFilter(userFilter) {
            return "The user filter must be one LDAP filter in parentheses, such as (objectClass=person)."
        }
        return nil
    }

    private var groupProblem: String? {
        guard groups.allSatisfy({ Self.isText($0.name) }) else { return "A group name must have 1 to 512 bytes and no control characters." }
        return groups.mappingProblem
    }

    private var timingProblem: String? {
        if let checkIntervalSeconds, !Self.checkIntervals.contains(checkIntervalSeconds) {
            return "The check interval must be between 5 seconds and 10 minutes."
        }
        if gracePeriodSeconds.map(Self.gracePeriods.contains) == false || gracePeriod < checkInterval * 2 {
            return "The grace period must be at least twice the check interval, and at most 24 hours."
        }
        return nil
    }

    private static func isText(_ text: String) -> Bool {
        (1...512).contains(text.utf8.count) && text.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7f }
    }

    /// Whether the first parenthesis closes at the end, so that the text cannot change the filter that contains it.
    private static func isOneFilter(_ text: String) -> Bool {
        var depth = 0
        for (offset, byte) in text.utf8.enumerated() {
            if byte == UInt8(ascii: "(") { depth += 1 } else if byte == UInt8(ascii: ")") { depth -= 1 }
            if depth <= 0 { return depth == 0 && offset > 1 && offset == text.utf8.count - 1 }
        }
        return false
    }
}

/// The parsed URL of a directory server.
public struct DirectoryServer: Hashable, Sendable, CustomStringConvertible {
    /// A host name or an IP address, without brackets.
    public let host: String
    /// The TCP port.
    public let port: Int
    /// Whether TLS begins with the StartTLS operation. Otherwise it begins with the connection.
    public let usesStartTLS: Bool

    /// Parses `ldaps://HOST[:PORT]` or `ldap://HOST[:PORT]`, in any letter case.
    public init?(_ url: String) {
        let pattern = #/(ldaps?)://(?:([a-z0-9][a-z0-9._-]{0,252})|\[([0-9a-f:.]{2,45})\])(?::([0-9]{1,5}))?/?/#
        guard let match = url.lowercased().wholeMatch(of: pattern), let name = match.2 ?? match.3 else { return nil }
        host = String(name)
        usesStartTLS = match.1 == "ldap"
        port = match.4.flatMap { Int($0) } ?? (usesStartTLS ? 389 : 636)
        guard (1...65_535).contains(port) else { return nil }
    }

    /// The URL, with its port.
    public var description: String { "\(usesStartTLS ? "ldap" : "ldaps")://\(host.contains(":") ? "[\(host)]" : host):\(port)" }
}
