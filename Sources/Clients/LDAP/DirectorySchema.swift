import ClusterModel

/// The searches and attributes of one kind of directory.
protocol DirectorySchema: Sendable {
    /// The subtree in which groups are searched by name.
    var groupBase: String { get }
    /// The attributes of an account entry that ``account(from:)`` and ``memberships(of:)`` read.
    var accountAttributes: [String] { get }
    /// The attributes of a group entry that ``keys(ofGroup:)`` reads.
    var groupAttributes: [String] { get }

    /// The filters that find the account for a login, in order of precedence.
    func filters(for login: DirectoryLogin) async throws(LDAPError) -> [LDAPFilter]
    /// Finds the account with an ID; nil if the ID belongs to another schema.
    func filter(forAccount id: String) -> LDAPFilter?
    func filter(forGroup name: String) -> LDAPFilter
    /// The ID of an account entry.
    func id(of entry: LDAPEntry) throws(LDAPError) -> String
    /// Converts an entry to an account without groups.
    func account(from entry: LDAPEntry) throws(LDAPError) -> DirectoryAccount
    /// The values by which ``memberships(of:)`` can refer to a group. Empty if the group cannot grant access.
    func keys(ofGroup entry: LDAPEntry) -> Set<String>
    /// The keys of all groups that contain an account, directly or through other groups.
    func memberships(of entry: LDAPEntry) async throws(LDAPError) -> Set<String>
}

/// Runs a search on a bound connection.
typealias Searcher = @Sendable (LDAPSearch) async throws(LDAPError) -> [LDAPEntry]
