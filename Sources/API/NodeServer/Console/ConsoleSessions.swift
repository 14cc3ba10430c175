import ClusterAPI
import ClusterModel
import Foundation
import HTTPTypes
import NIOCore
import Synchronization

/// The sessions of browsers at this node's console, and the tokens of programs.
final class ConsoleSessions: CallerFinder {
    let authority: any SignInAuthority
    private let node: NodeName
    let seal: SessionSeal
    private let limits = SignInLimits()
    /// Directory users have their own queue, so that a directory that hangs cannot delay local users.
    private let directoryLimits = SignInLimits()
    private let ended: EndedSessions
    /// Passes of other nodes that were taken, until they would have ended. A restart forgets them: they last for an hour.
    private let taken = Mutex<[UUID: Date]>([:])
    /// Goes with every call of a page that changes something.
    static let header = HTTPField.Name("Apus-Session")!

    init(node: NodeName, authority: any SignInAuthority, seal: SessionSeal, ended: EndedSessions) {
        self.ended = ended
        self.node = node
        self.authority = authority
        self.seal = seal
    }

    // MARK: Who asks

    func caller(of request: HTTPRequest, on channel: any Channel) async throws(APIError) -> Caller {
        if let authorization = request.headerFields[.authorization] { return try await bearer(authorization) }
        guard let (claims, user) = await session(of: request) else { return .visitor }
        // Other pages' requests bear the cookie, too, if a browser lets them; the token they cannot know.
        let isSignIn = request.method == .post && Self.waysIn.contains(request.path ?? "")
        if ![.get, .head].contains(request.method), !isSignIn {
            guard let token = request.headerFields[Self.header], seal.isToken(token, for: claims.id) else {
                throw APIError(.forbidden, "This request did not come from the web console. Reload the page and try again.")
            }
        }
        // Without it there is only what a visitor may do: sign out, and set it up.
        return user.lacksSecondFactor ? .visitor : .user(user.name, user.role, user.sight)
    }

    private static let waysIn = [Endpoints.signIn.description.path, Endpoints.continueSession.description.path]

    private func bearer(_ authorization: String) async throws(APIError) -> Caller {
        let words = authorization.split(separator: " ")
        guard words.count == 2, words[0].lowercased() == "bearer" else {
            throw APIError(
                .signedOut,
                "Unsupported authorization. Send an API token as Authorization: Bearer TOKEN. Create one with "
                    + "`apus user token USER LABEL`.")
        }
        guard let user = await authority.user(bearing: String(words[1])) else {
            let problem = await authority.accessProblem(ofToken: String(words[1]))
            throw APIError(.signedOut, problem ?? "The API token is not valid: it was revoked, has expired, or belongs to another cluster.")
        }
        return .user(user.name, user.role, user.sight)
    }

    private func claims(in request: HTTPRequest) -> SessionClaims? {
        let cookies = request.headerFields[values: .cookie].flatMap { $0.split(separator: ";") }
        let prefix = Self.cookieName(for: request) + "="
        guard let cookie = cookies.map({ $0.trimmingPrefix(" ") }).first(where: { $0.hasPrefix(prefix) }) else { return nil }
        return seal.claims(in: cookie.dropFirst(prefix.count), now: Date())
    }

    private func session(of request: HTTPRequest) async -> (SessionClaims, SignedInUser)? {
        guard let claims = claims(in: request), let user = await user(of: claims) else { return nil }
        return (claims, user)
    }

    /// - Returns: nil when the session has ended before its time.
    private func user(of claims: SessionClaims) async -> SignedInUser? {
        guard !(await hasEnded(claims)), let name = try? UserName(claims.user), let user = await authority.user(name),
            user.credentialSince <= claims.began
        else { return nil }
        return user
    }
    private func hasEnded(_ claims: SessionClaims) async -> Bool {
        if ended.contains(claims.id) { return true }
        return await authority.hasEnded(session: claims.id)
    }

    /// Why a browser has no session, for whoever had one.
    private func ending(of request: HTTPRequest) async -> String {
        guard let claims = claims(in: request), !(await hasEnded(claims)), let name = try? UserName(claims.user) else {
            return "You are not signed in with this browser, or your session has ended."
        }
        if let problem = await authority.accessProblem(of: name) { return problem }
        if await directoryLogin(name.rawValue) != nil, await authority.user(name) != nil {
            return "The session of \(name) ended because the directory account changed. Sign in again."
        }
        return await authority.user(name) == nil ? "The user \(name) was removed." : "The password of \(name) was changed."
    }

    /// A browser sends the cookies of a host to all its ports. Where several nodes are reached through one host they need different ones.
    private static func cookieName(for request: HTTPRequest) -> String {
        let port = request.authority?.split(separator: ":").last.flatMap { Int($0) } ?? 443
        return "__Host-apus-\(port)"
    }

    // MARK: What is asked

    static let wrong = APIError(.forbidden, "The user name or the password is wrong.")
    static let wrongCode = APIError(.forbidden, "The user name, the password or the code is wrong, or the code was already used.")

    func session(for request: HTTPRequest) async throws(APIError) -> ConsoleSession {
        guard let (claims, user) = await session(of: request) else { throw APIError(.signedOut, await ending(of: request)) }
        return await session(claims, user)
    }

    /// - Returns: The session, and the header that makes the browser keep it.
    func signIn(
        _ typed: SignInRequest, _ request: HTTPRequest, from address: CallerAddress
    ) async throws(APIError) -> (ConsoleSession, cookie: String) {
        try requireSameOrigin(request)
        let user = typed.user.trimmingCharacters(in: .whitespaces).lowercased()
        guard typed.password.exposed.count <= UserRequest.passwordLengths.upperBound else { throw Self.wrong }
        guard let found = try await self.user(user, password: typed.password, code: typed.code, from: address) else {
            throw typed.code == nil ? Self.wrong : Self.wrongCode
        }
        return try await begin(Self.claims(of: found.name), found, for: request)
    }

    /// - Returns: nil when the password or the code is wrong.
    private func user(
        _ text: String, password: Secret, code: String?, from address: CallerAddress
    ) async throws(APIError) -> SignedInUser? {
        let authority = authority
        if let login = await directoryLogin(text) {
            return try await directoryLimits.run(for: .init(network: address.network, user: login.shortName)) { () async throws(APIError) in
                guard let found = try await authority.user(login, password: password) else { return SignedInUser?.none }
                return try await authority.accepts(code, of: found.name) ? found : nil
            }
        }
        guard let name = try? UserName(text) else { throw Self.wrong }
        return try await limits.run(for: .init(network: address.network, user: name.rawValue)) { () async throws(APIError) in
            guard let found = try await authority.user(name, password: password) else { return SignedInUser?.none }
            return try await authority.accepts(code, of: name) ? found : nil
        }
    }

    /// - Returns: nil if the directory does not check the password for this name.
    private func directoryLogin(_ text: String) async -> DirectoryLogin? {
        guard let login = DirectoryLogin(text), await authority.isForDirectory(login) else { return nil }
        return login
    }

    /// - Returns: The header that makes the browser forget the session.
    func signOut(_ request: HTTPRequest) async -> String {
        if let (claims, _) = await session(of: request) {
            // First what needs nobody else.
            ended.add(claims)
            await authority.endSession(claims.id, until: claims.expires)
        }
        return Self.cookie(for: request, "", seconds: 0)
    }

    /// - Parameter typed: The present password, too: a page that was left open must not be enough to take somebody's name.
    /// - Returns: A new session; the old ones are over.
    func changePassword(
        _ typed: ChangePasswordRequest, _ request: HTTPRequest, from address: CallerAddress
    ) async throws(APIError) -> (ConsoleSession, cookie: String) {
        guard let (_, user) = await session(of: request) else { throw APIError(.signedOut, await ending(of: request)) }
        guard typed.password.exposed.count <= UserRequest.passwordLengths.upperBound else { throw Self.wrongPassword }
        guard await directoryLogin(user.name.rawValue) == nil else {
            throw APIError(.refused, "The password of \(user.name) is managed by the directory. Change it there.")
        }
        let authority = authority
        let isRight = try await limits.run(for: .init(network: address.network, user: user.name.rawValue)) { () async throws(APIError) in
            try await authority.user(user.name, password: typed.password)
        }
        guard isRight != nil else { throw Self.wrongPassword }
        let changed = try await authority.setPassword(typed.new, of: user.name)
        return try await begin(Self.claims(of: user.name, since: changed.credentialSince), changed, for: request)
    }
    /// - Parameter typed: With the password, and what proves the present factor: a page that was left open must not be enough.
    func setSecondFactor(
        _ typed: OwnSecondFactorRequest, _ request: HTTPRequest, from address: CallerAddress
    ) async throws(APIError) -> RecoveryWords {
        guard let (_, user) = await session(of: request) else { throw APIError(.signedOut, await ending(of: request)) }
        guard typed.password.exposed.count <= UserRequest.passwordLengths.upperBound else { throw Self.wrongPassword }
        guard try await self.user(user.name.rawValue, password: typed.password, code: typed.present, from: address)?.name == user.name
        else {
            throw typed.present == nil ? Self.wrongPassword : Self.wrongCode
        }
        return try await authority.setSecondFactor(of: user.name, SecondFactorRequest(key: typed.key, code: typed.code))
    }
    private static let wrongPassword = APIError(.forbidden, "The current password is wrong.")

    /// - Parameter since: By the clock of another node perhaps, which may be ahead.
    static func claims(of user: UserName, since: Date = .distantPast) -> SessionClaims {
        let began = max(Date(), since).timeIntervalSince1970 * 1_000
        return SessionClaims(id: UUID(), user: user.rawValue, beganAt: Int64(began.rounded(.up)))
    }

    func begin(
        _ claims: SessionClaims, _ user: SignedInUser, for request: HTTPRequest
    ) async throws(APIError) -> (ConsoleSession, cookie: String) {
        // The next request would reject this session as older than the password.
        guard user.credentialSince <= claims.began else {
            throw APIError(
                .forbidden,
                "Cannot sign in: the credentials of \(user.name) are dated \(APICoding.text(of: user.credentialSince)), which is in the "
                    + "future. Check the clock of \(node). If it is correct, ask an administrator to set the password again "
                    + "(apus user set \(user.name) --password). A host or single sign-on user must be removed and added again.")
        }
        do {
            let left = Int64(claims.expires.timeIntervalSinceNow.rounded(.up))
            return (await session(claims, user), Self.cookie(for: request, try seal.cookie(for: claims), seconds: left))
        } catch { throw APIError(.failed, "Cannot create the session: \(error)") }
    }

    // MARK: Other nodes

    /// With which the browser goes on at other nodes: its cookie is for this one alone. None while the nodes have no secret in common.
    func passes(to nodes: [NodeName], for request: HTTPRequest) async throws(APIError) -> [SessionPass] {
        guard let (claims, _) = await session(of: request) else { throw APIError(.signedOut, await ending(of: request)) }
        guard let seal = await authority.passKey.map({ SessionSeal(key: $0) }) else { return [] }
        do {
            return try nodes.filter { $0 != node }.map { node in
                SessionPass(node: node, pass: Secret(try seal.pass(for: PassClaims(of: claims, at: node, now: Date()))))
            }
        } catch { throw APIError(.failed, "Cannot create the session: \(error)") }
    }

    /// The session that the browser has at another node, here.
    func goOn(
        _ typed: ContinueSessionRequest, _ request: HTTPRequest
    ) async throws(APIError) -> (ConsoleSession, cookie: String) {
        try requireSameOrigin(request)
        guard let seal = await authority.passKey.map({ SessionSeal(key: $0) }),
            let claims = seal.claims(inPass: typed.pass.exposed, now: Date()), claims.node == node.rawValue,
            let user = await user(of: claims.session), isFirstUse(of: claims)
        else { throw APIError(.signedOut, "Cannot continue the session from the other node. Sign in again.") }
        return try await begin(claims.session, user, for: request)
    }

    /// Addresses stay in a browser's history, and in them passes.
    private func isFirstUse(of pass: PassClaims) -> Bool {
        taken.withLock { taken in
            taken = taken.filter { $0.value > Date() }
            return taken.updateValue(pass.ends, forKey: pass.id) == nil
        }
    }

    private func session(_ claims: SessionClaims, _ user: SignedInUser) async -> ConsoleSession {
        ConsoleSession(
            user: user.name, role: user.role, cluster: await authority.clusterName, node: node, token: seal.token(for: claims.id),
            expires: claims.expires, seesSomeMachines: user.sight.map { _ in true }, hasSecondFactor: user.hasSecondFactor ? true : nil,
            lacksSecondFactor: user.lacksSecondFactor ? true : nil)
    }

    /// A page of somebody else must not sign a visitor in as somebody else.
    private func requireSameOrigin(_ request: HTTPRequest) throws(APIError) {
        guard let origin = request.headerFields[.origin] else { return }
        guard let host = request.authority, origin.lowercased() == "https://\(host.lowercased())" else {
            throw APIError(.forbidden, "Sign-in from \(origin) is not allowed. Use the sign-in page of this web console.")
        }
    }

    private static func cookie(for request: HTTPRequest, _ value: String, seconds: Int64) -> String {
        "\(cookieName(for: request))=\(value); Path=/; Max-Age=\(seconds); Secure; HttpOnly; SameSite=Strict"
    }
}
