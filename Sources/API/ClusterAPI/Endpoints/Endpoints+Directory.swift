import ClusterModel

/// Sign-in with the accounts of Active Directory or an LDAP directory.
extension Endpoints {
    /// Omits the bind password.
    public static let directory = Endpoint<NoContent, DirectoryReport>(
        .get, "/v1/cluster/directory", "Get the Active Directory or LDAP settings and their status", for: .operators,
        role: .administrator, deadline: .seconds(10))
    /// Fails if no server works, if a new server does not work, or if a mapped group is not found.
    public static let setDirectory = Endpoint<DirectoryRequest, DirectoryReport>(
        .post, "/v1/cluster/directory", "Test and save the Active Directory or LDAP settings", for: .operators, role: .administrator,
        deadline: .seconds(90), maxRequestBytes: 128 << 10)
    /// Also removes all directory users, with their sessions and API tokens.
    public static let removeDirectory = Endpoint<NoContent, NoContent>(
        .delete, "/v1/cluster/directory", "Remove the directory settings and all directory users", for: .operators, role: .administrator,
        deadline: .seconds(30))
    /// Changes nothing.
    public static let testDirectory = Endpoint<DirectoryTestRequest, DirectoryTestReport>(
        .post, "/v1/cluster/directory/test", "Test directory settings and explain the role of an account", for: .operators,
        role: .administrator, deadline: .seconds(60), maxRequestBytes: 128 << 10)
}
