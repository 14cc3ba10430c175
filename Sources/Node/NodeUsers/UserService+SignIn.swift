import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Membership
import NodeContext
import PAM

extension UserService: SignInAuthority {
    public var clusterName: ClusterName? { member?.cluster }

    public func user(_ name: UserName, password: Secret) async throws(APIError) -> SignedInUser? {
        let user = try await knownUsers()[name]
        switch user?.credential {
        case .host:
            do throws(HostPasswordError) {
                guard try await hostPasswords.isRight(password.exposed, of: name.rawValue) else { return nil }
            } catch { throw self.error(.unreachable, "\(error)") }
        case .password(let hash): guard try await hashing({ try hash.matches(password) }) else { return nil }
        case .provider, .directory, nil:
            _ = try await hashing { try PasswordHash.ofNobody.matches(password) }
            return nil
        }
        return if let user { await signedIn(user) } else { nil }
    }

    public func setPassword(_ password: Secret, of name: UserName) async throws(APIError) -> SignedInUser {
        guard case .password = try await knownUsers()[name]?.credential else {
            throw error(
                .refused, "The password of \(name) is managed by the host, a directory service or an identity provider. Change it there.")
        }
        _ = try await setUser(name, UserRequest(password: password), expecting: nil)
        guard let user = try await knownUsers()[name] else { throw error(.refused, "User \(name) was removed by another request.") }
        return await signedIn(user)
    }

    public func hasEnded(session: UUID) async -> Bool {
        await context.engine.view?.state.endedSessions?[session.uuidString] != nil
    }

    public func endSession(_ id: UUID, until end: Date) async {
        guard member != nil else { return }
        untoldSessions[id] = WallTime(end)
        await tellEndedSessions()
    }

    /// Also called every second: without a majority nobody is told.
    func tellEndedSessions() async {
        for (id, end) in untoldSessions {
            guard end > WallTime(Date()) else {
                untoldSessions[id] = nil
                continue
            }
            guard
                case .applied = await context.engine.submit(.endSession(id: id, until: end), requestedBy: nil, within: .seconds(2)).outcome
            else {
                return
            }
            untoldSessions[id] = nil
        }
    }

    public var passKey: [UInt8]? { get async { member == nil ? nil : await context.engine.key(for: "sessions") } }

    public func user(_ name: UserName) async -> SignedInUser? {
        // What cannot be read lets nobody in.
        guard let stored = (try? await knownUsers())?[name], let user = await withCurrentRights(stored) else { return nil }
        return await signedIn(user)
    }

    private func signedIn(_ user: ClusterUser) async -> SignedInUser {
        let state = user.tags == nil ? nil : await context.engine.view?.state
        return SignedInUser(
            name: user.name, role: user.role, credentialSince: user.credentialSince.date,
            // Who may see some machines sees none where none are known.
            sight: user.tags.map { MachineSight(tags: $0, of: state ?? ClusterState()) }, hasSecondFactor: user.secondFactor != nil,
            lacksSecondFactor: user.needsSecondFactor == true && user.secondFactor == nil)
    }

    /// Returns a user with the rights that apply now; nil if the host, the identity provider or the directory grants no access.
    private nonisolated func withCurrentRights(_ user: ClusterUser) async -> ClusterUser? {
        switch user.credential {
        case .password: return user
        case .host: return await hostAccounts.isOpen(user.name.rawValue) ? user : nil
        case .provider(let issuer, _): return await context.engine.view?.state.signOn?.issuer == issuer ? user : nil
        case .directory:
            guard case .granted(let rights) = await directoryAccess(of: user) else { return nil }
            var current = user
            (current.role, current.tags) = (rights.role, rights.tags)
            if await context.engine.view?.state.directory?.requiresSecondFactor == true { current.needsSecondFactor = true }
            return current
        }
    }

    public func user(bearing token: String) async -> SignedInUser? {
        guard token.hasPrefix(Self.tokenPrefix), let users = await context.engine.view?.state.users else { return nil }
        let (hash, now) = (Self.hash(of: token), WallTime(Date()))
        for user in users.values {
            guard let found = user.tokens.first(where: { $0.hash == hash }) else { continue }
            guard found.expiresAt.map({ now < $0 }) ?? true, user.hasCurrentSignIn(at: now), let user = await withCurrentRights(user) else {
                return nil
            }
            var signedIn = await signedIn(user)
            signedIn.role = min(found.role, user.role)
            return signedIn
        }
        return nil
    }
}
