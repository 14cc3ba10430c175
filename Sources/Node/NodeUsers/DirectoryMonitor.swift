import ClusterModel
import ClusterRules
import Executors
import Foundation
import LDAP

/// What this node knows about the accounts of the directory users. Every node asks the directory itself, so revocation needs no quorum.
actor DirectoryMonitor {
    /// The outcome of one check of all accounts.
    struct Check {
        var observations: [String: DirectoryObservation] = [:]
        var problem: String?
        /// Whether the previous check had a problem too. A single failure raises no event.
        var isRepeated = false
    }

    nonisolated let client = DirectoryClient()
    /// When a server last answered a check with the current settings.
    private(set) var lastSuccess: Date?
    /// The problem of the last check.
    private(set) var problem: String?

    /// Whether no server answered the last check.
    private var isUnreachable = false
    private let start = ContinuousClock.now
    private let finished = Broadcast()
    private var observations: [String: DirectoryObservation] = [:]
    /// The settings and the accounts of the last check, and when it began.
    private var checked: (settings: DirectorySettings, ids: Set<String>, time: Duration)?
    /// How long a request waits for the first check of its user. It is shorter than the shortest deadline of the API.
    private static let firstCheckWait = Duration.seconds(4)

    /// The clock of the observations.
    nonisolated var uptime: Duration { .now - start }

    /// Whether the interval has passed, or the settings or the users have changed.
    func isDue(_ ids: Set<String>, with settings: DirectorySettings) -> Bool {
        guard let checked, checked.settings == settings, ids.isSubset(of: checked.ids) else { return true }
        return uptime - checked.time >= settings.checkInterval
    }

    /// Looks up all accounts. After a failure, the previous observations remain until their grace period ends.
    func check(_ ids: Set<String>, with settings: DirectorySettings) async -> Check {
        let time = uptime
        var check = Check(isRepeated: problem != nil)
        if checked?.settings != settings { lastSuccess = nil }
        do {
            let (accounts, groups) = try await client.withSession(settings) { session throws(LDAPError) in
                (try await session.accounts(withIDs: ids.sorted()), session.groups)
            }
            (lastSuccess, isUnreachable) = (Date(), false)
            check.problem = groups.compactMap(\.problem).first
            for id in ids.sorted() {
                do { check.observations[id] = DirectoryObservation(account: try accounts[id]?.get(), time: time) } catch {
                    check.problem = check.problem ?? error.description
                }
            }
        } catch { (check.problem, isUnreachable) = (error.description, true) }
        // A sign-in during the check may have recorded a newer observation, or a new user.
        observations = observations.filter { ids.contains($0.key) || $0.value.time >= time }
        for (id, observation) in check.observations { record(observation, of: id) }
        (checked, problem) = ((settings, ids, time), check.problem)
        finished.signal()
        return check
    }

    /// Keeps an observation, unless there is a newer one.
    func record(_ observation: DirectoryObservation, of id: String) {
        if observation.time >= observations[id]?.time ?? .zero { observations[id] = observation }
    }

    /// Forgets everything after the directory was removed.
    func reset() { (observations, checked, problem, lastSuccess, isUnreachable) = ([:], nil, nil, nil, false) }

    /// Decides the access of a user. It waits briefly if a check with these settings and this user is due and the directory works.
    func access(of user: ClusterUser, id: String, with settings: DirectorySettings) async -> DirectoryAccess {
        await finished.wait(within: Self.firstCheckWait) {
            isUnreachable || checked?.settings == settings && (observations[id] != nil || checked?.ids.contains(id) == true)
        }
        return DirectoryAccess(of: user, observation: observations[id], settings: settings, uptime: uptime, now: WallTime(Date()))
    }
}
