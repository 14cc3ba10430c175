import ClusterModel

/// One domain of Active Directory. Accounts are identified by objectGUID, and groups by their security identifier (SID).
struct ActiveDirectorySchema: DirectorySchema {
    /// The DN of the domain.
    let groupBase: String
    /// The DN of the forest's configuration.
    let configuration: String
    let search: Searcher

    let accountAttributes = ["objectGUID", "sAMAccountName", "userAccountControl", "accountExpires", "pwdLastSet", Self.computedFlags]
    let groupAttributes = ["objectSid", "groupType"]

    private static let computedFlags = "msDS-User-Account-Control-Computed"
    /// ACCOUNTDISABLE in userAccountControl.
    private static let disabledFlag: Int64 = 2
    /// SECURITY_ENABLED in groupType.
    private static let securityFlag: Int64 = 0x8000_0000
    /// From 1601, where Windows file times begin, to 1970.
    private static let epochMilliseconds: Int64 = 11_644_473_600_000

    /// Reads the names of the domain from the server's root entry.
    static func discover(search: @escaping Searcher) async throws(LDAPError) -> ActiveDirectorySchema {
        let root = try await search(LDAPSearch(entry: "", attributes: ["defaultNamingContext", "configurationNamingContext"])).first
        guard let domain = root?.texts("defaultNamingContext").first, let configuration = root?.texts("configurationNamingContext").first
        else { throw .notActiveDirectory }
        return ActiveDirectorySchema(groupBase: domain, configuration: configuration, search: search)
    }

    private var dnsName: String { groupBase.lowercased().split(separator: ",").map { $0.dropFirst("dc=".count) }.joined(separator: ".") }

    private static func person(_ attribute: String, _ value: String) -> LDAPFilter {
        .all([.equals("objectCategory", "person"), .equals("objectClass", "user"), .equals(attribute, value)])
    }

    func filters(for login: DirectoryLogin) async throws(LDAPError) -> [LDAPFilter] {
        if let domain = login.domain, domain != dnsName {
            let filter = LDAPFilter.all([.equals("nCName", groupBase), .equals("nETBIOSName", domain)])
            if try await search(LDAPSearch(below: "CN=Partitions,\(configuration)", filter, attributes: [])).isEmpty { return [] }
        }
        guard let suffix = login.suffix else { return [Self.person("sAMAccountName", login.name.rawValue)] }
        // Every account also has the implicit principal name ACCOUNT@DOMAIN.
        return [Self.person("userPrincipalName", login.name.rawValue)]
            + (suffix == dnsName ? [Self.person("sAMAccountName", login.shortName)] : [])
    }

    func filter(forAccount id: String) -> LDAPFilter? {
        let digits = Array(id)
        guard digits.count == 32 else { return nil }
        let bytes = stride(from: 0, to: 32, by: 2).compactMap { UInt8(String(digits[$0...$0 + 1]), radix: 16) }
        return bytes.count == 16 ? .equals("objectGUID", bytes: bytes) : nil
    }

    func filter(forGroup name: String) -> LDAPFilter { .all([.equals("objectClass", "group"), .equals("sAMAccountName", name)]) }

    func id(of entry: LDAPEntry) throws(LDAPError) -> String {
        try entry.require("objectGUID") { entry.values[$0]?.first.map { hexadecimal($0) } }
    }

    func account(from entry: LDAPEntry) throws(LDAPError) -> DirectoryAccount {
        // In units of 100 ns. Both 0 and the highest value mean never.
        let expiry = try entry.require("accountExpires", entry.number)
        var account = DirectoryAccount(
            id: try id(of: entry), dn: entry.dn, name: try entry.require("sAMAccountName") { entry.texts($0).first },
            isDisabled: try entry.require("userAccountControl", entry.number) & Self.disabledFlag != 0,
            expiresAt: expiry == 0 || expiry == .max ? nil : WallTime(milliseconds: expiry / 10_000 - Self.epochMilliseconds), groups: [])
        account.passwordVersion = entry.number("pwdLastSet")
        return account
    }

    /// Why a domain controller would reject the correct password of an account.
    static func signInWarnings(about entry: LDAPEntry, memberships: Set<String>) -> [String] {
        let flags = entry.number(computedFlags) ?? 0
        // A SID in a domain has five subauthorities. The last one is the relative ID, in little endian: 525 for Protected Users.
        let isProtected = memberships.contains { $0.hasPrefix("0105") && $0.hasSuffix("0d020000") }
        return [
            (isProtected, "The account is in the group Protected Users, whose members cannot sign in with LDAP. Use another account."),
            (flags & 0x10 != 0, "The account is locked out. Unlock it in the directory."),
            (flags & 0x80_0000 != 0, "The password has expired or must be changed. Change it in the directory."),
        ].filter(\.0).map(\.1)
    }

    func keys(ofGroup entry: LDAPEntry) -> Set<String> {
        (entry.number("groupType") ?? 0) & Self.securityFlag == 0 ? [] : Set((entry.values["objectSid"] ?? []).map { hexadecimal($0) })
    }

    /// The server computes tokenGroups, including nested groups and the primary group, but only in a search for one entry.
    func memberships(of entry: LDAPEntry) async throws(LDAPError) -> Set<String> {
        let computed = try await search(LDAPSearch(entry: entry.dn, attributes: ["tokenGroups"])).first
        return Set(try entry.require("tokenGroups") { computed?.values[$0] }.map { hexadecimal($0) })
    }
}
