import ClusterAPI
import ClusterModel
import Executors
import Logging
import Synchronization

/// Tells who came in, who was refused, and who took the cluster's secrets along: in the log at once, in a form that programs such as fail2ban
/// read, and in the cluster's history.
final class AccessTrail: Sendable {
    private struct Refusals {
        var untold = 0
        var toldAt: ContinuousClock.Instant?
    }
    private let node: RouteTable
    private let refusals = Mutex(Refusals())
    /// Whoever guesses passwords must not drive everything else out of the history.
    private static let leastPause = Duration.seconds(600)
    private static let patience = Duration.seconds(3)

    init(_ node: RouteTable) { self.node = node }

    func signedIn(_ user: UserName, from address: CallerAddress, _ logger: Logger) {
        logger.notice("signed in", metadata: Self.facts(user.rawValue, address))
        // A cluster without a majority writes nothing, and lets people in all the same.
        Task { await note("\(user) signed in to the web console from \(address).", .information, by: user.rawValue, logger) }
    }

    /// - Parameter user: As it was given; only a name that users can have is told, so that nobody writes into the log what he likes.
    func refused(_ user: String?, from address: CallerAddress, _ logger: Logger) {
        let name = user.flatMap(DirectoryLogin.init)?.name.rawValue
        logger.warning("sign-in refused", metadata: Self.facts(name ?? "-", address))
        let others = refusals.withLock { refusals -> Int? in
            if let toldAt = refusals.toldAt, ContinuousClock.now - toldAt < Self.leastPause {
                refusals.untold += 1
                return nil
            }
            defer { refusals = Refusals(toldAt: .now) }
            return refusals.untold
        }
        guard let others else { return }
        let who = name.map { " as \($0)" } ?? ""
        let more =
            others == 0 ? "" : " Other rejected attempts since the last event of this kind: \(others). See the node's log for details."
        Task {
            await note(
                "A web console sign-in\(who) from \(address) was rejected.\(more)", others == 0 ? .information : .warning,
                by: Requester.nobody,
                logger)
        }
    }

    /// Returns when it stands in the history, or cannot.
    func tookBackup(_ caller: Caller, from address: CallerAddress, _ logger: Logger) async {
        let place = address.description.isEmpty ? "on the node" : "from \(address)"
        logger.notice("cluster configuration backup downloaded", metadata: Self.facts("\(caller)", address))
        await note(
            "A backup of the cluster configuration, including its secrets, was downloaded by \(caller.requester ?? "\(caller)") \(place).",
            .information,
            by: caller.requester, logger)
    }

    /// The same of what opens the repositories with backups of machines.
    func tookBackupKey(_ caller: Caller, from address: CallerAddress, _ logger: Logger) async {
        let place = address.description.isEmpty ? "on the node" : "from \(address)"
        logger.notice("backup key retrieved", metadata: Self.facts("\(caller)", address))
        await note(
            "The backup key was retrieved by \(caller.requester ?? "\(caller)") \(place).", .information, by: caller.requester, logger)
    }

    private func note(_ sentence: String, _ severity: ClusterEvent.Severity, by user: String?, _ logger: Logger) async {
        let node = node
        do {
            try await withTimeout(Self.patience) {
                try await Requester.$name.withValue(user) {
                    try await node.call(Endpoints.noteEvent, body: NoteEventRequest(sentence: sentence, severity: severity))
                }
            }
        } catch { logger.debug("failed to write to the event log", metadata: ["sentence": "\(sentence)", "reason": "\(error)"]) }
    }

    private static func facts(_ user: String, _ address: CallerAddress) -> Logger.Metadata {
        ["address": "\(address.description.isEmpty ? "-" : address.description)", "user": "\(user)"]
    }
}
