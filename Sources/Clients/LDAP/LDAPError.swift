/// Why the directory gave no answer. None of these errors says anything about an account's access.
public enum LDAPError: Error, Hashable, CustomStringConvertible {
    case libraryMissing(String)
    case cannotConnect(String)
    case timedOut
    case tls(String)
    case noBindPassword
    case bindRejected(String)
    case baseNotFound(String)
    case referral(String)
    case invalidFilter
    case tooManyResults
    case unreadable(attribute: String, dn: String)
    case ambiguousUser(String)
    case notActiveDirectory
    case failed(String)
    /// Lists the error of each server.
    case allServersFailed([String])

    /// Whether the error concerns one account, so that other accounts can still be checked.
    var concernsOneAccount: Bool {
        switch self {
        case .tooManyResults, .unreadable, .ambiguousUser: true
        default: false
        }
    }

    /// The cause and the remedy.
    public var description: String {
        switch self {
        case .libraryMissing(let reason): "Cannot load libldap (\(reason)). Install libldap2, or libldap-2.5-0 on Debian 12."
        case .cannotConnect(let reason): "Cannot connect (\(reason)). Check the URL, DNS and the firewall."
        case .timedOut: "The server did not respond within \(LDAPConnection.timeout.components.seconds) seconds."
        case .tls(let reason):
            "TLS failed (\(reason)). Check that the server offers TLS on this port, and that its certificate is valid, names this host "
                + "and comes from the configured CA."
        case .noBindPassword: "The bind password is missing, as after a restore. Run: apus user directory set --bind-password-file FILE"
        case .bindRejected(let dn): "The server rejected the bind account \(dn). Check its name and password, and that it is enabled."
        case .baseNotFound(let dn): "\(dn) does not exist, or the bind account cannot read it. Check the base DN."
        case .referral(let dn): "The server refers to another server for \(dn), and Apus follows no referrals. Check the base DN."
        case .invalidFilter: "The user filter is not a valid LDAP filter."
        case .tooManyResults: "A search exceeded the server's size limit. Raise the limit for the bind account."
        case .unreadable(let attribute, let dn): "The bind account cannot read \(attribute) of \(dn). Check its permissions and the schema."
        case .ambiguousUser(let name): "Several accounts match \(name). Narrow the base DN or the user filter."
        case .notActiveDirectory: "The server is not a domain controller. Use the ldap schema."
        case .failed(let reason): "The LDAP request failed (\(reason))."
        case .allServersFailed(let errors): errors.joined(separator: " ")
        }
    }
}
