import ClusterModel
import ClusterRules
import Corosync
import Executors
import Foundation
import Logging

/// Corosync's configuration follows the replicated one: each node writes its file, then one node asks all Corosyncs to read theirs.
///
/// The order matters. A reload makes every node read its own file, so all files have to be there first (corosync-cfgtool(8), `-R`).
extension ClusterMember {
    /// How long a reload waits for the file of a node that is in the ring but whose service does not answer.
    private static let patience = Duration.seconds(30)
    /// How long Corosync may count otherwise than its file says. A node that just joined tells its votes a moment later.
    private static let countLimit = Duration.seconds(1)
    /// How long the votes are counted every second after a change, and the interval of the counts after that.
    private static let settledCountInterval = Duration.seconds(10)
    /// How long another node may take to tell that its Corosync has read the new file, and how long nothing is tried for one that had another
    /// reload and did not.
    private static let followLimit = (first: Duration.seconds(3), again: Duration.seconds(30))

    /// Since when something is to be done, where that is not done at once.
    private struct Reload {
        /// For the files of which version.
        var version: UInt64 = 0
        var waitingSince: ContinuousClock.Instant?
        var miscountingSince: ContinuousClock.Instant?
        var countedAt: ContinuousClock.Instant?
        /// When the next reload may be for the sake of a node that did not follow.
        var nextForOthers = ContinuousClock.now + followLimit.first
    }

    /// After that long an administrator is told that a node does not follow.
    private static let telling = Duration.seconds(15)

    /// A file that was read and is as it should be. To read it several times a second takes more than all else that an idle node does.
    private struct CheckedFile {
        var content: CorosyncConfiguration
        var stamp: FileStamp?
    }

    /// The content of `corosync.conf` for the current configuration.
    private func wantedCorosyncFile() -> CorosyncConfiguration? {
        // Comparing an unchanged state is cheap, because its collections share their storage.
        let state = configuration
        if corosyncFileCache?.state != state { corosyncFileCache = (state, CorosyncConfiguration(of: state)) }
        return corosyncFileCache?.file
    }

    func followCorosync() async {
        var wrote: UInt64 = 0
        var checked: CheckedFile?
        var reload = Reload()
        var complaint: String?
        var allFollowedAt = ContinuousClock.now
        for await _ in turns(of: .corosync) {
            do {
                if let wanted = wantedCorosyncFile() {
                    note(corosyncVersions.behind(wanted.version, among: standing.members), &allFollowedAt)
                    let files = CorosyncFiles(folder: settings.corosyncFolder)
                    if try checked?.content != wanted || checked?.stamp != files.stamp() {
                        checked = nil
                        if try write(wanted, to: files) { wrote = 0 }
                        checked = CheckedFile(content: wanted, stamp: try files.stamp())
                    }
                    if wrote != wanted.version { tell(wanted.version) }
                    wrote = wanted.version
                    try await tellRunningVersion(wanted)
                    try await reloadIfAllHave(wanted, &reload)
                }
                complaint = nil
            } catch {
                if complaint != "\(error)" { logger.error("failed to update the Corosync configuration", metadata: ["reason": "\(error)"]) }
                complaint = "\(error)"
            }
        }
    }

    /// - Returns: Whether it was not there already.
    private func write(_ wanted: CorosyncConfiguration, to files: CorosyncFiles) throws -> Bool {
        switch try files.content() {
        case .ours(let present):
            if present == wanted { return false }
            // This replica is behind what the node once knew: it will catch up.
            guard present.version < wanted.version || present.lacksOnlyTheRest(of: wanted) else { return false }
        default: break
        }
        // The key first, and before anybody reads the file: from the reload on, nothing else is understood (measured with 3.1.7: it
        // changes without a new ring and without a gap when all nodes have it; one that has not is alone until it has).
        let key = configuration.corosyncKey.flatMap { Data(base64Encoded: $0.exposed) }.map { [UInt8]($0) }
        try files.write(wanted, key: key, replacesDamaged: true)
        logger.notice("corosync.conf written", metadata: ["version": "\(wanted.version)"])
        return true
    }

    private func reloadIfAllHave(_ wanted: CorosyncConfiguration, _ reload: inout Reload) async throws {
        // Not only with Corosync's quorum: after a forced one its count is what has to follow. The log's majority is authority enough.
        guard standing.log.isOpen, standing.isRingDecided, standing.ring.first == settings.node, try await isDue(wanted, &reload) else {
            reload.waitingSince = nil
            return
        }
        // A new version is waited for anew: most nodes have had no time to write it.
        if reload.version != wanted.version { reload.waitingSince = nil }
        reload.version = wanted.version
        let began = reload.waitingSince ?? .now
        reload.waitingSince = began
        let missing = corosyncVersions.withoutFile(wanted.version, among: standing.ring)
        if !missing.isEmpty {
            guard ContinuousClock.now - began > Self.patience else { return }
            logger.warning(
                "reloading Corosync although corosync.conf may be outdated on some nodes",
                metadata: ["nodes": "\(missing.map(names).joined(separator: ", "))"])
        }
        let isForOthers = try await runningVersion() >= wanted.version
        let late = corosyncVersions.behind(wanted.version, among: standing.ring)
        try await control.reload()
        logger.notice(
            "reloading the Corosync configuration",
            metadata: ["version": "\(wanted.version)", "older on": "\(late.map(names).joined(separator: ", "))"])
        reload = Reload(nextForOthers: .now + (isForOthers ? Self.followLimit.again : Self.followLimit.first))
        votesChangedAt = .now
        await countAnew(wanted)
        try await Task.sleep(for: .milliseconds(200))
        // The votes that another node told of meanwhile may have undone it.
        await countAnew(wanted)
        // The map shows the new version a moment later.
        try await Task.sleep(for: .milliseconds(800))
    }

    /// Has all Corosyncs expect the votes of the file.
    ///
    /// While a vote moves from one node to another, the new holder counts both for a moment, expects as many from then on, and has no quorum
    /// (measured with 3.1.7, two nodes: nearly always).
    private func countAnew(_ wanted: CorosyncConfiguration) async {
        // By a newer configuration, which another node may have had them read, they are told by that one.
        guard wantedCorosyncFile()?.version == wanted.version else { return }
        do throws(CorosyncError) { try await votequorum?.setExpectedVotes(UInt32(clamping: wanted.expectedVotes)) } catch {
            // How they count is looked at again, and they are to read the file once more then.
            logger.debug("failed to set the expected votes in Corosync", metadata: ["reason": "\(error)"])
        }
    }

    /// Whether Corosync runs with an older file, here or on another node, or counts otherwise than this one says.
    private func isDue(_ wanted: CorosyncConfiguration, _ reload: inout Reload) async throws -> Bool {
        // ``tellRunningVersion(_:)`` has just asked Corosync, unless it is known to run this version.
        if corosyncVersions.runningVersion(of: settings.node) != wanted.version, try await runningVersion() < wanted.version { return true }
        let late = corosyncVersions.waitingForReload(wanted.version, among: standing.ring)
        if !late.isEmpty, reload.nextForOthers <= .now { return true }
        // The votes of the witness are polled over the same connection, so it is not asked more often than it takes to tell.
        let isSettled = reload.miscountingSince == nil && .now - votesChangedAt >= Self.settledCountInterval
        if let countedAt = reload.countedAt, .now - countedAt < (isSettled ? Self.settledCountInterval : Self.countLimit) {
            return reload.miscountingSince.map { ContinuousClock.now - $0 >= Self.countLimit } ?? false
        }
        reload.countedAt = .now
        // An administrator may have reloaded another file. The next turn acts on it.
        corosyncVersions.runs(try await runningVersion(), settings.node)
        guard let difference = try await miscount(wanted) else {
            reload.miscountingSince = nil
            return false
        }
        let since = reload.miscountingSince ?? .now
        reload.miscountingSince = since
        guard ContinuousClock.now - since >= Self.countLimit else { return false }
        logger.warning("Corosync's vote count differs from corosync.conf; reloading", metadata: ["what": "\(difference)"])
        return true
    }

    /// A reload that meets a change of membership can be undone: what a node told of its votes before, when the new ring formed, is
    /// delivered after the reload and counts from then on (measured with 3.1.7: the file says one vote, `corosync-quorumtool` none; or, when
    /// a node goes within 0.2 s of the reload, the old number of expected votes). Only another reload mends that, so what is counted is
    /// looked at and not what was asked for.
    ///
    /// - Returns: The first difference; nil also while nothing can be said.
    private func miscount(_ wanted: CorosyncConfiguration) async throws(CorosyncError) -> String? {
        guard standing.isRingDecided, let votequorum else { return nil }
        for node in wanted.nodes where NodeID(node.id).map(standing.ring.contains) == true {
            let info = try await votequorum.info(of: node.id)
            if info.votes != node.votes { return "\(node.name) has \(info.votes) of \(node.votes) votes" }
            if info.expectedVotes != wanted.expectedVotes {
                return "\(node.name) expects \(info.expectedVotes) votes instead of \(wanted.expectedVotes)"
            }
        }
        return nil
    }

    /// Whether Corosync has taken over what the configuration asks for, and no change is due that would ask for something else.
    ///
    /// One reload is for all members, but its answer speaks for one: each tells with which version it runs.
    func isSettled() async -> Bool {
        guard standing.mayAct, VoteRules.change(due: configuration, present: votersPresent) == nil,
            let wanted = wantedCorosyncFile()
        else { return false }
        do {
            guard try await runningVersion() == wanted.version,
                corosyncVersions.behind(wanted.version, among: standing.members).isEmpty
            else { return false }
            return try await miscount(wanted) == nil
        } catch { return false }
    }

    private func runningVersion() async throws(CorosyncError) -> UInt64 {
        try await map.integer("totem.config_version") ?? 0
    }

    /// Asks Corosync only while it runs with another version than it should: it is asked rarely (decision 0007).
    private func tellRunningVersion(_ wanted: CorosyncConfiguration) async throws(CorosyncError) {
        guard standing.isRingDecided, corosyncVersions.runningVersion(of: settings.node) != wanted.version else { return }
        let version = try await runningVersion()
        guard corosyncVersions.runningVersion(of: settings.node) != version else { return }
        corosyncVersions.runs(version, settings.node)
        send(.runs(version: version))
    }

    private func note(_ behind: [NodeID], _ allFollowedAt: inout ContinuousClock.Instant) {
        // Where nobody runs the new one yet, the reload waits for the file of a node, and all count alike.
        if behind.isEmpty || behind.count == standing.members.count { allFollowedAt = .now }
        let told = ContinuousClock.now - allFollowedAt >= Self.telling ? behind : []
        guard told != standing.outdatedCorosyncs else { return }
        standing.outdatedCorosyncs = told
        publish()
    }

    private func tell(_ version: UInt64) {
        corosyncVersions.wrote(version, settings.node)
        send(.wrote(version: version))
    }
}
