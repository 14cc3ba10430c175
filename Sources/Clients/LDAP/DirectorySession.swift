import ClusterModel

/// A connection to one directory server, authenticated as the bind account. Use it from one task at a time.
public struct DirectorySession: Sendable {
    /// A mapped group as the directory knows it.
    public struct Group: Sendable {
        /// The name in the settings.
        public let name: String
        /// Its distinguished name; nil if it was not found.
        public var dn: String?
        /// Why the group grants no role; nil if it does.
        public var problem: String?
        var keys: Set<String> = []
    }

    /// The mapped groups, in the order of the settings.
    public private(set) var groups: [Group] = []
    private let settings: DirectorySettings
    private let connection: LDAPConnection
    private let schema: any DirectorySchema
    /// How many accounts one search requests.
    private static let batchSize = 64

    /// Connects, binds, verifies the base DN and the user filter, and finds the mapped groups.
    public init(_ settings: DirectorySettings, server url: String) async throws(LDAPError) {
        guard let server = DirectoryServer(url) else { throw .cannotConnect("the URL is not valid") }
        guard let password = settings.bindPassword else { throw .noBindPassword }
        let connection = try await LDAPConnection(to: server, caCertificates: settings.caCertificates)
        guard try await connection.bind(as: settings.bindDN, password: password) == nil else { throw .bindRejected(settings.bindDN) }
        let search: Searcher = { request throws(LDAPError) in try await connection.search(request) }
        switch settings.schema {
        case .activeDirectory: schema = try await ActiveDirectorySchema.discover(search: search)
        case .ldap: schema = GenericSchema(groupBase: settings.baseDN, userAttribute: settings.userAttribute ?? "uid", search: search)
        }
        self.settings = settings
        self.connection = connection

        // A base that the bind account cannot read must not look like a directory without accounts.
        var base = LDAPSearch(entry: settings.baseDN, attributes: settings.schema == .ldap ? ["entryUUID"] : ["objectGUID"])
        base.filter = .any([.everything] + userFilter)
        guard let entry = try await search(base).first else { throw .baseNotFound(settings.baseDN) }
        _ = try schema.id(of: entry)
        for group in settings.groups { groups.append(try await findGroup(group.name)) }
    }

    /// Finds the account for a login; nil if there is none.
    public func account(for login: DirectoryLogin) async throws(LDAPError) -> DirectoryAccount? {
        guard let entry = try await findEntry(for: login) else { return nil }
        let account = try await self.account(from: entry)
        // An account can have several names. The name of its user must be unique too, or it would replace the user of another account.
        if let name = DirectoryLogin(account.name), name != login, try await findEntry(for: name)?.dn != entry.dn {
            throw .ambiguousUser(name.name.rawValue)
        }
        return account
    }

    /// Looks up accounts by their IDs. The result omits accounts that do not exist, and has an error for those that cannot be read.
    public func accounts(withIDs ids: [String]) async throws(LDAPError) -> [String: Result<DirectoryAccount, LDAPError>] {
        let filters = ids.compactMap(schema.filter(forAccount:))
        var accounts: [String: Result<DirectoryAccount, LDAPError>] = [:]
        for start in stride(from: 0, to: filters.count, by: Self.batchSize) {
            for entry in try await findAccounts(.any(Array(filters.dropFirst(start).prefix(Self.batchSize)))) {
                let id = try schema.id(of: entry)
                do { accounts[id] = .success(try await account(from: entry)) } catch {
                    guard error.concernsOneAccount else { throw error }
                    accounts[id] = .failure(error)
                }
            }
        }
        return accounts
    }

    /// Checks a password by binding as the account. Do not search with the session afterward.
    ///
    /// - Returns: The server's reason for rejecting the password; nil if it is correct.
    public func rejection(of password: Secret, for account: DirectoryAccount) async throws(LDAPError) -> String? {
        try await connection.bind(as: account.dn, password: password)
    }

    private var userFilter: [LDAPFilter] { settings.userFilter.map { [LDAPFilter(text: $0)] } ?? [] }

    private func findEntry(for login: DirectoryLogin) async throws(LDAPError) -> LDAPEntry? {
        for filter in try await schema.filters(for: login) {
            let entries = try await findAccounts(filter)
            guard entries.count <= 1 else { throw .ambiguousUser(login.name.rawValue) }
            if let entry = entries.first { return entry }
        }
        return nil
    }

    private func findAccounts(_ filter: LDAPFilter) async throws(LDAPError) -> [LDAPEntry] {
        try await connection.search(LDAPSearch(below: settings.baseDN, .all([filter] + userFilter), attributes: schema.accountAttributes))
    }

    private func account(from entry: LDAPEntry) async throws(LDAPError) -> DirectoryAccount {
        var account = try schema.account(from: entry)
        let memberships = try await schema.memberships(of: entry)
        account.groups = groups.filter { !$0.keys.isDisjoint(with: memberships) }.map(\.name)
        if settings.schema == .activeDirectory {
            account.signInWarnings = ActiveDirectorySchema.signInWarnings(about: entry, memberships: memberships)
        }
        return account
    }

    private func findGroup(_ name: String) async throws(LDAPError) -> Group {
        let search =
            name.contains("=")
            ? LDAPSearch(entry: name, attributes: schema.groupAttributes)
            : LDAPSearch(below: schema.groupBase, schema.filter(forGroup: name), attributes: schema.groupAttributes)
        var entries: [LDAPEntry] = []
        do { entries = try await connection.search(search) } catch {
            guard error == .baseNotFound(name) || error == .referral(name) else { throw error }
        }
        guard let entry = entries.first else { return Group(name: name, problem: "Group \(name) was not found. Check its name or DN.") }
        guard entries.count == 1 else { return Group(name: name, problem: "Several groups are named \(name). Specify the group's DN.") }
        let keys = schema.keys(ofGroup: entry)
        return Group(
            name: name, dn: entry.dn, problem: keys.isEmpty ? "\(name) is not a security group. Map a security group." : nil, keys: keys)
    }
}
