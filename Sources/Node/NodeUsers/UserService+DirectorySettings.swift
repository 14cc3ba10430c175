import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import LDAP
import Membership
import NodeContext

/// Shows, tests and changes the directory settings.
extension UserService {
    /// Handles ``Endpoints/directory``.
    func directory() async -> DirectoryReport {
        guard let state = await context.engine.view?.state, let settings = state.directory else {
            return DirectoryReport(settings: nil, node: node)
        }
        var problems = state.directoryProblems ?? [:]
        if let nodeID = member?.nodeID { problems[nodeID] = await directoryMonitor.problem }
        let named = problems.compactMap { id, message in state.nodes[id].map { DirectoryProblem(node: $0.name, message: message) } }
        return DirectoryReport(
            settings: settings, node: node, lastCheck: await directoryMonitor.lastSuccess, problems: named.sorted { $0.node < $1.node })
    }

    /// Handles ``Endpoints/setDirectory``.
    func setDirectory(_ request: DirectoryRequest, expecting revision: Revision?) async throws(APIError) -> DirectoryReport {
        let state = try await openState()
        let settings = try validated(request.settings, stored: state.directory)
        var report = DirectoryReport(settings: settings, node: node)
        if request.force != true {
            let test = try await test(settings, login: nil)
            let failed = test.servers.filter { $0.problem != nil }
            // A known server that is down must not block other changes.
            let blocking = failed.filter { failed.count == test.servers.count || state.directory?.servers.contains($0.name) != true }
            let problems = blocking.map { "\($0.name): \($0.problem ?? "")" } + test.groups.compactMap(\.problem)
            guard problems.isEmpty else {
                throw error(
                    .refused, "The settings were not saved, because their test failed on \(node). " + problems.joined(separator: " "))
            }
            report.lastCheck = Date()
        }
        try await change([.changeDirectory(change: .configure(settings: settings))], if: SettingsKey.directory.expecting(revision))
        return report
    }

    /// Handles ``Endpoints/removeDirectory``.
    func removeDirectory() async throws(APIError) {
        guard try await openState().directory != nil else { throw notConfigured }
        try await change(.changeDirectory(change: .configure(settings: nil)))
    }

    /// Handles ``Endpoints/testDirectory``.
    func testDirectory(_ request: DirectoryTestRequest) async throws(APIError) -> DirectoryTestReport {
        let stored = try await memberView().state.directory
        guard let settings = request.settings ?? stored else { throw notConfigured }
        let login = request.user.flatMap { DirectoryLogin($0.trimmingCharacters(in: .whitespaces)) }
        if request.user != nil, login == nil {
            throw error(.invalid, "Specify the user as NAME, NAME@DOMAIN or DOMAIN\\NAME, with ASCII letters, digits, dots, hyphens and _.")
        }
        return try await test(try validated(settings, stored: stored), login: login)
    }

    private var notConfigured: APIError { error(.notFound, "No directory is configured. See: apus user directory set --help") }

    private func validated(_ settings: DirectorySettings, stored: DirectorySettings?) throws(APIError) -> DirectorySettings {
        let complete = settings.keepingPassword(of: stored)
        if let problem = complete.problem { throw error(.invalid, problem) }
        guard complete.bindPassword != nil else {
            throw error(.invalid, "Specify the password of the bind account. A new server, a new account and a restored cluster need it.")
        }
        return complete
    }

    /// Tests all servers concurrently, and the groups and the account on the first server that works.
    private func test(_ settings: DirectorySettings, login: DirectoryLogin?) async throws(APIError) -> DirectoryTestReport {
        let sessions = await settings.servers.mapAtOnce { server in
            await Result { () async throws(LDAPError) in try await DirectorySession(settings, server: server) }
        }
        var (servers, working): ([DirectoryTestResult], DirectorySession?) = ([], nil)
        for server in settings.servers {
            do {
                let session = try sessions[server]?.get()
                working = working ?? session
                servers.append(DirectoryTestResult(name: server))
            } catch { servers.append(DirectoryTestResult(name: server, problem: error.description)) }
        }
        let groups = (working?.groups ?? []).map { DirectoryTestResult(name: $0.name, dn: $0.dn, problem: $0.problem) }
        var report = DirectoryTestReport(node: node, servers: servers, groups: groups)
        guard let login, let working else { return report }
        let users = try await knownUsers()
        do { report.user = Self.explain(try await working.account(for: login), settings, users: users) } catch {
            report.user = DirectoryUserReport(dn: nil, explanation: "The lookup failed. \(error)")
        }
        return report
    }

    private static func explain(
        _ account: DirectoryAccount?, _ settings: DirectorySettings, users: [UserName: ClusterUser]
    ) -> DirectoryUserReport {
        let groups = settings.groups.filter { account?.groups.contains($0.name) == true }
        func denied(_ reason: String) -> DirectoryUserReport {
            DirectoryUserReport(dn: account?.dn, groups: groups, explanation: "This user cannot sign in. \(reason)")
        }
        let rights: DirectoryRights
        do { rights = try settings.rights(of: account, at: WallTime(Date())).get() } catch { return denied(error.explanation) }
        guard let name = account?.userName else { return denied("The account name is not a valid user name in this cluster.") }
        if let other = users[name], other.directoryID == nil { return denied(ClusterUser.nameConflict(name)) }
        let sources = groups.filter { $0.role == rights.role }.map(\.name).joined(separator: " and ")
        let limit = rights.tags.map { " for VMs with the tag \($0.map(\.rawValue).joined(separator: " or "))" } ?? ""
        let (result, warnings) = (
            "\(name) gets the role \(rights.role.rawValue)\(limit), as a member of \(sources).", account?.signInWarnings ?? []
        )
        var report = DirectoryUserReport(
            dn: account?.dn, groups: groups, rights: rights, explanation: ([result] + warnings).joined(separator: " "))
        report.warnings = warnings.isEmpty ? nil : warnings
        return report
    }
}
