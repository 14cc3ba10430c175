import ClusterModel

/// Whose people sign in at the console, as administrators see it.
public struct SignOnReport: Hashable, Described {
    /// The provider, without its secret. Absent if single sign-on is disabled.
    public var provider: SignOnProvider?
    public init(provider: SignOnProvider?) {
        self.provider = provider
        self.provider?.secret = nil
    }
}

public struct SignOnRequest: Hashable, Described {
    /// Absent to disable single sign-on.
    public var provider: SignOnProvider?
    public init(provider: SignOnProvider?) { self.provider = provider }
}

/// Somebody is on his way to the provider.
public struct SignOnBeginning: Hashable, Sendable {
    /// Where he goes.
    public var address: String
    /// Comes back with him.
    public var state: String
    /// To be kept for ``SignInAuthority/endSignOn(_:code:returningTo:)``, where only his browser has it.
    public var attempt: String
    public init(address: String, state: String, attempt: String) {
        self.address = address
        self.state = state
        self.attempt = attempt
    }
}

/// How one can sign in besides a password.
public struct SignInWays: Hashable, Described {
    /// GET /v1/session/provider redirects to this provider.
    public var provider: String?
    /// Whether users can also sign in with an Active Directory or LDAP account. Absent means false.
    public var hasDirectory: Bool?
    public init(provider: String?, hasDirectory: Bool? = nil) {
        self.provider = provider
        self.hasDirectory = hasDirectory
    }
}

extension SignOnProvider.Group: Described {
    public static var schemaName: String? { "SignOnGroup" }
}
extension SignOnProvider: Described {}
