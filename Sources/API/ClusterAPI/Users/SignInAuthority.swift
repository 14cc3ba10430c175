import ClusterModel
public import Foundation

/// Knows the users who may sign in at this node, and proves who somebody is.
public protocol SignInAuthority: Sendable {
    /// The cluster that this node belongs to; nil while it is free.
    var clusterName: ClusterName? { get async }
    /// - Returns: nil when there is no such user, or the password is wrong: nobody is told which of the two.
    /// - Throws: When it cannot be found out now.
    func user(_ name: UserName, password: Secret) async throws(APIError) -> SignedInUser?
    /// Whether somebody whose password is right also has the second factor. It is spent by that.
    ///
    /// - Returns: true also for a user without one.
    /// - Throws: ``APIError/Code/codeNeeded`` when nothing was given; another one when it cannot be found out now.
    func accepts(_ code: String?, of name: UserName) async throws(APIError) -> Bool
    func setSecondFactor(of name: UserName, _ request: SecondFactorRequest) async throws(APIError) -> RecoveryWords
    /// - Returns: nil when there is no such user any more.
    func user(_ name: UserName) async -> SignedInUser?
    /// - Returns: Whose token it is; nil for one that is good for nothing.
    func user(bearing token: String) async -> SignedInUser?
    /// The provider of OpenID Connect whose people may sign in, as they know it; nil while there is none.
    var signOnName: String? { get async }
    /// - Parameter place: Where the browser comes back to.
    func beginSignOn(returningTo place: String) async throws(APIError) -> SignOnBeginning
    /// - Parameters:
    ///   - attempt: Of ``SignOnBeginning``, by the browser that began.
    ///   - code: With which it came back.
    func endSignOn(_ attempt: String, code: String, returningTo place: String) async throws(APIError) -> SignedInUser
    /// Gives a user, who is known to be the one, another password. It ends the sessions that the old one began.
    func setPassword(_ password: Secret, of name: UserName) async throws(APIError) -> SignedInUser
    /// Whether a session was ended before its time, at whichever node.
    func hasEnded(session: UUID) async -> Bool
    /// Ends a session at every node, as soon as that can be told.
    ///
    /// - Parameter end: When it would have ended by itself.
    func endSession(_ id: UUID, until end: Date) async
    /// What the nodes of the cluster have in common to let each other's sessions in, and nobody else has; nil while there is none.
    var passKey: [UInt8]? { get async }
    /// Whether a directory is configured.
    var hasDirectory: Bool { get async }
    /// Whether the directory checks the password for this name. It does not if another kind of user has the name. Never waits.
    func isForDirectory(_ login: DirectoryLogin) async -> Bool
    /// Checks a password with the directory, and creates or updates the user.
    ///
    /// - Returns: nil if the account does not exist or has no access, or if the password is wrong.
    func user(_ login: DirectoryLogin, password: Secret) async throws(APIError) -> SignedInUser?
    /// Explains why a directory user has no access; nil for all other users.
    func accessProblem(of name: UserName) async -> String?
    /// Explains why the directory user who owns an API token has no access; nil for all other tokens.
    func accessProblem(ofToken token: String) async -> String?
}

/// A user of whom it is known that it is the one.
public struct SignedInUser: Hashable, Sendable {
    public var name: UserName
    public var role: UserRole
    /// Sessions that began before are over.
    public var credentialSince: Date
    /// The machines that the role holds for; nil for everything.
    public var sight: MachineSight?
    public var hasSecondFactor: Bool
    /// Whether one has to be set up before anything else.
    public var lacksSecondFactor: Bool
    public init(
        name: UserName, role: UserRole, credentialSince: Date, sight: MachineSight? = nil, hasSecondFactor: Bool = false,
        lacksSecondFactor: Bool = false
    ) {
        self.sight = sight
        self.hasSecondFactor = hasSecondFactor
        self.lacksSecondFactor = lacksSecondFactor
        self.name = name
        self.role = role
        self.credentialSince = credentialSince
    }
}

/// The console of a node.
public struct ConsoleDoor: Hashable, Described {
    public var node: NodeName
    public var url: String
    /// The cluster's CA certificate in PEM format. A client that trusts one node can verify the others with it. Absent without a cluster.
    public var authority: String?
    public init(node: NodeName, url: String, authority: String? = nil) {
        self.node = node
        self.url = url
        self.authority = authority
    }
}

/// What a browser sends to begin a session.
public struct SignInRequest: Hashable, Described {
    /// User name. It is not case-sensitive.
    public var user: String
    public var password: Secret
    /// Code from the user's authenticator app, or a recovery code.
    public var code: String?
    public init(user: String, password: Secret, code: String? = nil) {
        self.code = code
        self.user = user
        self.password = password
    }
}

/// With which a browser goes on at another node, once and within an hour, without a password.
public struct SessionPass: Hashable, Described {
    /// Node that accepts the pass.
    public var node: NodeName
    /// Valid once on that node, for one hour.
    public var pass: Secret
    public init(node: NodeName, pass: Secret) {
        self.node = node
        self.pass = pass
    }
}

/// What a browser sends to another node, to go on there.
public struct ContinueSessionRequest: Hashable, Described {
    public var pass: Secret
    public init(pass: Secret) { self.pass = pass }
}

/// Changes the password of whoever has signed in.
public struct ChangePasswordRequest: Hashable, Described {
    /// Current password.
    public var password: Secret
    /// New password, 8 to 256 characters.
    public var new: Secret
    public init(password: Secret, new: Secret) {
        self.password = password
        self.new = new
    }
}

/// Gives whoever has signed in a second factor, or another one.
public struct OwnSecondFactorRequest: Hashable, Described {
    /// Current password.
    public var password: Secret
    /// A code for the current TOTP key, or a recovery code. Absent if two-factor authentication is not set up yet.
    public var present: String?
    /// TOTP key (RFC 6238), in Base32.
    public var key: Secret
    /// Current TOTP code for the key.
    public var code: String
    public init(password: Secret, present: String?, key: Secret, code: String) {
        self.password = password
        self.present = present
        self.key = key
        self.code = code
    }
}

/// A browser's session at this node.
public struct ConsoleSession: Hashable, Described {
    public var user: UserName
    public var role: UserRole
    /// Absent on a standalone node.
    public var cluster: ClusterName?
    public var node: NodeName
    /// Value for the Apus-Session header, which every request that makes a change must include.
    public var token: String
    public var expires: Date
    /// Whether the role is limited to VMs with specific tags.
    public var seesSomeMachines: Bool?
    /// Whether the user has set up two-factor authentication. Absent means false.
    public var hasSecondFactor: Bool?
    /// Whether the user must set up two-factor authentication before doing anything else.
    public var lacksSecondFactor: Bool?
    public init(
        user: UserName, role: UserRole, cluster: ClusterName?, node: NodeName, token: String, expires: Date, seesSomeMachines: Bool? = nil,
        hasSecondFactor: Bool? = nil, lacksSecondFactor: Bool? = nil
    ) {
        self.seesSomeMachines = seesSomeMachines
        self.hasSecondFactor = hasSecondFactor
        self.lacksSecondFactor = lacksSecondFactor
        self.user = user
        self.role = role
        self.cluster = cluster
        self.node = node
        self.token = token
        self.expires = expires
    }
}
