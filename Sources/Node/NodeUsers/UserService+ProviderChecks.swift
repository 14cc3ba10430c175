import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import OpenIDConnect

/// Asks the identity provider whether the single sign-on users with API tokens still have access (decision 0135).
extension UserService {
    /// Runs until it is canceled. Only the leader checks, because a provider can accept each refresh token only once.
    func monitorProviderAccounts() async {
        // A new leader begins at once, so restarts do not postpone the checks.
        var nextRound = ContinuousClock.now
        for await _ in ticks(every: .seconds(5), startsNow: true) {
            guard ContinuousClock.now >= nextRound, let users = await stateAsLeader()?.users else { continue }
            nextRound = .now + ProviderGrant.checkInterval
            for name in users.keys.sorted() where !Task.isCancelled {
                guard let state = await stateAsLeader(), let settings = state.signOn else { break }
                if let user = state.users?[name], !user.tokens.isEmpty { await checkAccount(of: user, at: settings) }
            }
        }
    }

    /// The configuration; nil unless this node is the leader and has quorum.
    private func stateAsLeader() async -> ClusterState? {
        guard await context.memberState().phase == .open, let state = await context.engine.configuration(), let member else { return nil }
        return state.coordinator == member.nodeID ? state : nil
    }

    private func checkAccount(of user: ClusterUser, at settings: SignOnProvider) async {
        guard case .provider(settings.issuer, let subject) = user.credential, let token = user.providerGrant?.refreshToken else { return }
        let renewal: IdentityProvider.Renewal
        do throws(SignOnError) {
            renewal = try await signOnDesk.provider(settings).renew(token, of: subject, now: Date())
        } catch {
            logCheckFailure(error, of: user.name)
            if case .invalidGrant = error { await record(.rejected(used: token), of: user.name) }
            return
        }
        var isConfirmed = true
        do {
            // As at a sign-in, a missing claim does not mean that the account has no groups.
            if let groups = try renewal.groups.get() {
                guard let rights = settings.groups.rights(of: groups) else { return await record(.rejected(used: token), of: user.name) }
                if user.role != rights.role || user.tags ?? [] != rights.tags {
                    try await changeUser(UserChange(name: user.name, role: rights.role, tags: rights.tags), expecting: user.revision)
                }
            }
        } catch {
            logCheckFailure(error, of: user.name)
            isConfirmed = false
        }
        await record(.renewed(used: token, refreshToken: renewal.refreshToken, isConfirmed: isConfirmed), of: user.name)
    }

    /// Stores the result of a check. If that fails, the previous result applies until it expires.
    func record(_ check: ProviderCheck, of name: UserName, within limit: Duration = .seconds(30)) async {
        let outcome = await context.engine.submit(.recordProviderCheck(user: name, check: check), requestedBy: nil, within: limit).outcome
        guard outcome != .applied else { return }
        logger.warning("failed to record the state of a single sign-on account", metadata: ["user": "\(name)", "reason": "\(outcome)"])
    }

    private func logCheckFailure(_ error: any Error, of name: UserName) {
        logger.warning("the identity provider did not confirm an account", metadata: ["user": "\(name)", "reason": "\(error)"])
    }
}
