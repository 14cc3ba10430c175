import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import LDAP
import Logging
import Membership
import NodeContext

/// Signs directory users in, and revokes their access when their accounts change (decision 0118).
extension UserService {
    public var hasDirectory: Bool { get async { await context.engine.view?.state.directory != nil } }

    public func isForDirectory(_ login: DirectoryLogin) async -> Bool {
        guard let state = await context.engine.view?.state, state.directory != nil else { return false }
        guard login.domain == nil, let user = state.users?[login.name] else { return true }
        return user.directoryID != nil
    }

    public func user(_ login: DirectoryLogin, password: Secret) async throws(APIError) -> SignedInUser? {
        guard let settings = try await memberView().state.directory else { return nil }
        // The same work as for a local user, so that a quick rejection does not reveal which names are local.
        _ = try await hashing { try PasswordHash.ofNobody.matches(password) }
        let time = directoryMonitor.uptime
        guard let (account, rights) = try await authenticate(login, password: password, with: settings) else { return nil }
        guard let name = account.userName else {
            throw error(.forbidden, "\"\(account.name.prefix(64))\" is not a valid user name in this cluster.")
        }
        let known = try await knownUsers()[name]
        guard known == nil || known?.directoryID != nil else { throw error(.forbidden, ClusterUser.nameConflict(name)) }
        // An unchanged user needs no log entry, and therefore no quorum.
        if known?.directoryID != account.id || known?.matches(name, rights) != true {
            let command = ClusterCommand.changeDirectory(change: .admit(id: account.id, name: name, rights: rights))
            _ = try await openState()
            try await context.engine.propose(command, requestedBy: name.rawValue)
        }
        // The next check would otherwise revoke the session that the new password begins.
        if let change = await context.engine.view?.state.passwordChange(of: account), await context.memberState().phase == .open {
            try await context.engine.propose(.changeDirectory(change: change), requestedBy: name.rawValue)
        }
        await directoryMonitor.record(DirectoryObservation(account: account, time: time), of: account.id)
        guard try await knownUsers()[name]?.directoryID == account.id, let user = await user(name) else {
            throw error(.refused, "User \(name) was changed by another request. Sign in again.")
        }
        return user
    }

    /// Only the password of an account with a role is sent to the directory, so the sign-in page cannot lock out other accounts.
    private func authenticate(
        _ login: DirectoryLogin, password: Secret, with settings: DirectorySettings
    ) async throws(APIError) -> (DirectoryAccount, DirectoryRights)? {
        do {
            return try await directoryMonitor.client.withSession(settings) { [logger] session throws(LDAPError) in
                func deny(_ reason: String) -> (DirectoryAccount, DirectoryRights)? {
                    logger.notice("the directory denied a user", metadata: ["user": "\(login.name)", "reason": "\(reason)"])
                    return nil
                }
                guard let account = try await session.account(for: login) else { return deny(DirectoryDenial.missing.explanation) }
                switch settings.rights(of: account, at: WallTime(Date())) {
                case .failure(let denial): return deny(denial.explanation)
                case .success(let rights):
                    guard let rejection = try await session.rejection(of: password, for: account) else { return (account, rights) }
                    return deny(([rejection] + account.signInWarnings).joined(separator: ". "))
                }
            }
        } catch {
            // The caller is not authenticated, so only the log gets the details.
            logger.warning("directory sign-in failed", metadata: ["user": "\(login.name)", "error": "\(error)"])
            if case .ambiguousUser = error { return nil }
            throw self.error(.unreachable, "The directory is not available on \(node). Try again later, or sign in as a local user.")
        }
    }

    /// The access of a directory user on this node; nil for other users.
    nonisolated func directoryAccess(of user: ClusterUser) async -> DirectoryAccess? {
        guard let id = user.directoryID else { return nil }
        guard let settings = await context.engine.view?.state.directory else { return .unverified }
        return await directoryMonitor.access(of: user, id: id, with: settings)
    }

    public func accessProblem(of name: UserName) async -> String? {
        guard let user = await context.engine.view?.state.users?[name] else { return nil }
        return problem(with: await directoryAccess(of: user)).map { "\(name) has no access. \($0)" }
    }

    public func accessProblem(ofToken token: String) async -> String? {
        let hash = Self.hash(of: token)
        let owner = await context.engine.view?.state.users?.values.first { $0.tokens.contains { $0.hash == hash } }
        return if let owner { await accessProblem(of: owner.name) } else { nil }
    }

    /// Explains why a user has no access; nil if the user has access.
    nonisolated func problem(with access: DirectoryAccess?) -> String? {
        switch access {
        case .granted, nil: nil
        case .denied(let denial): denial.explanation
        case .unverified: "\(node) cannot verify the account in the directory."
        }
    }

    /// Checks the accounts periodically, with or without quorum. Runs until it is canceled.
    func monitorDirectory() async {
        for await _ in ticks(every: .seconds(1), startsNow: true) {
            guard let state = await context.engine.view?.state else { continue }
            guard let settings = state.directory else {
                await directoryMonitor.reset()
                continue
            }
            let ids = Set((state.users ?? [:]).values.compactMap(\.directoryID))
            guard await directoryMonitor.isDue(ids, with: settings) else { continue }
            await replicate(await directoryMonitor.check(ids, with: settings), since: state)
        }
    }

    /// Records the node's problem, and on one node the changes of the users. The next check repeats what is not recorded.
    ///
    /// - Parameter state: The configuration at the start of the check.
    private func replicate(_ check: DirectoryMonitor.Check, since state: ClusterState) async {
        guard let nodeID = member?.nodeID, await context.memberState().phase == .open,
            let current = await context.engine.view?.state, current.directory == state.directory
        else { return }
        // Only one node decides, because servers can disagree while they replicate. It is the first node that reaches the directory.
        let candidates = current.nodes.values.filter { $0.presence == .up }.map(\.id).sorted()
        let decides = candidates.first { current.directoryProblems?[$0] == nil }.map { $0 == nodeID } ?? true
        var changes = decides ? state.directoryChanges(after: check.observations, at: WallTime(Date())) : []
        if check.problem == nil || check.isRepeated, !ConditionKey.matches(check.problem, current.directoryProblems?[nodeID]) {
            changes.append(.report(node: nodeID, problem: check.problem))
        }
        for change in changes {
            guard
                case .applied = await context.engine.submit(.changeDirectory(change: change), requestedBy: nil, within: .seconds(2)).outcome
            else {
                return logger.warning("cannot record the result of a directory check, retrying after the next check")
            }
        }
    }
}
