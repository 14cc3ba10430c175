import ClusterModel

/// Whose people sign in at the console, as administrators see it.
public struct SignOnReport: Hashable, Sendable, Codable {
    /// Without its secret; nil while there is none.
    public var provider: SignOnProvider?
    public init(provider: SignOnProvider?) {
        self.provider = provider
        self.provider?.secret = nil
    }
}

public struct SignOnRequest: Hashable, Sendable, Codable {
    /// nil: nobody signs in by a provider any more.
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
public struct SignInWays: Hashable, Sendable, Codable {
    /// The provider whose people may; `/v1/session/provider` leads there.
    public var provider: String?
    public init(provider: String?) { self.provider = provider }
}

extension SignOnProvider.Group: Described {
    public static var schemaName: String? { "SignOnGroup" }
    public static var notes: [String: Note] { ["tags": "Limits the role to VMs with one of these tags. Absent for no limit."] }
}
extension SignOnProvider: Described {
    public static var notes: [String: Note] {
        [
            "issuer": "Issuer URL, as it appears in the provider's tokens.", "client": "Client ID of this cluster at the provider.",
            "secret": "Client secret. It is never returned.", "groupsClaim": "Token claim that contains the groups.",
        ]
    }
}
extension SignOnReport: Described {}
extension SignOnRequest: Described { public static var notes: [String: Note] { ["provider": "Absent to disable single sign-on."] } }
extension SignInWays: Described {
    public static var notes: [String: Note] { ["provider": "GET /v1/session/provider redirects to this provider."] }
}
