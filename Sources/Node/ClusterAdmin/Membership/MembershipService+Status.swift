import ClusterAPI
import ClusterModel
import ClusterRules
import DiskImages
import Executors
import Foundation
import Logging
import Membership
import NodeContext
import NodeStorage

/// The cluster as this node sees it.
extension MembershipService {
    public func clusterStatus() async throws(APIError) -> ClusterStatusReport {
        let view = try await memberView()
        let quorum = view.standing.quorum(of: view.state, on: node)
        var report = report(of: view, quorum)
        let (state, now) = (view.state, WallTime(Date()))
        for (id, level) in view.standing.levels.sorted(by: { $0.key < $1.key }) {
            if let refusal = SupportWindow.refusal(of: "Node \(state.name(of: id))", level: level) { report.warnings.append(refusal) }
        }
        guard report.isOpen else {
            report.protection = state.protectionWithoutQuorum(on: node, at: now)
            return report
        }
        let (result, forecast, facts) = await protection.recent(in: state)
        report.protection = result
        // The votes alone do not show that a node has lost the witness or cannot store the configuration.
        if forecast.nodes.contains(where: { !$1.hasQuorum && !$1.isQuorumUnknown && !quorum.fatal.contains(.node($0)) }),
            state.nodes.values.count(where: { $0.presence == .up }) > 1, let problem = result.problems.first(where: { $0.kind == .quorum })
        {
            report.tolerance = problem.message
        }
        for (_, facts) in facts.sorted(by: { $0.key < $1.key }) where state.nodes.count > 1 {
            report.warnings += (result.notices ?? []).filter { $0.node == facts.node }.map(\.message)
            // This node reports its own certificate also without quorum.
            if facts.node != node, let warning = facts.certificateWarning { report.warnings.append(warning) }
        }
        let volumeProblems = await volumeMonitor.problems
        report.warnings += volumeProblems.map(\.message)
        report.warnings += result.problems.filter { $0.volumes != nil }.map { "\($0.message) \($0.remedy)" }
        let acknowledged = result.acknowledgments ?? []
        let reported = result.problems.map(\.message) + acknowledged.map(\.message)
        let hasLinkProblem = (result.problems.map(\.kind) + acknowledged.map(\.kind)).contains(.clusterLink)
        let covered = Set(state.quorumWarnings).subtracting((result.notices ?? []).map(\.message))
            .union(hasLinkProblem ? linkWarnings(of: view.standing, state) : [])
        let backups = Set(state.backupWarnings(at: now)).subtracting(state.backupWarnings(at: now, includesVMResults: false))
        report.otherWarnings = report.warnings.filter { warning in
            !covered.contains(warning) && !backups.contains(warning) && !reported.contains { warning.hasPrefix($0) }
        }
        // The harmless ones become notices.
        let problems = volumeProblems.filter { $0.severity != .ok }
        let known = (problems + (result.notices ?? []) + [state.unplannedVMNotice].compactMap(\.self)).map(\.message)
        let notices = (report.otherWarnings ?? []).filter { !known.contains(where: $0.hasPrefix) }.map {
            ProtectionProblem(.cluster, .warning, $0, remedy: "")
        }
        report.protection = state.adding(problems: problems, notices: notices + (await capacityNotices()), to: result)
        // An empty list promises a failover.
        guard !forecast.machines.values.contains(where: { $0.outcome == .unknown }) else { return report }
        if quorum.canSpareNode { report.shortages = forecast.shortages }
        return report
    }

    /// The report of the cluster status, after all nodes were queried. Clients therefore count the same problems in both.
    func protectionReport() async throws(APIError) -> ProtectionReport {
        try await protection.refresh()
        guard let report = try await clusterStatus().protection else { throw error(.failed, "The protection was not assessed.") }
        return report
    }

    /// Sets the source of the forecasts of full volumes and memory.
    package func useCapacityForecast(_ forecast: @escaping @Sendable () async throws -> [CapacityWarning]) { capacityForecast = forecast }

    /// What will be full within two months.
    private func capacityNotices() async -> [ProtectionProblem] {
        guard let capacityForecast else { return [] }
        await capacity.renew(after: .seconds(30)) { [logger] known in
            do { return try await capacityForecast() } catch {
                logger.info("cannot forecast the capacity", metadata: ["error": "\(error)"])
                return known
            }
        }
        return (await capacity.known ?? []).compactMap { warning in
            let days = max(Int((warning.fullAt.timeIntervalSinceNow / 86_400).rounded(.up)), 1)
            guard days <= 60 else { return nil }
            var notice = ProtectionProblem(
                warning.volume == nil ? .memory : .storage, .warning,
                "\(warning.volume.map { "Volume \($0)" } ?? "Host memory") will be full in \(counted(days, "day")) at the current growth rate.",
                remedy: warning.volume == nil
                    ? "Add memory or a node, or stop VMs that you do not need."
                    : "Move disks to another volume, delete unused VMs or images, or add a volume.")
            notice.volumes = warning.volume.map { [$0] }
            return notice
        }
    }

    private func report(of view: ClusterMember.View, _ quorum: QuorumStanding) -> ClusterStatusReport {
        let (state, standing) = (view.state, view.standing)
        var witness: ClusterStatusReport.WitnessLine?
        if state.witness.witness != .none {
            witness = .init(
                description: "\(state.witness.witness)", condition: state.witness.condition, votes: state.votes.witness,
                holder: standing.witnessHolder.flatMap { state.nodes[$0]?.name }, problem: standing.witnessProblem)
        }
        let isIsolated = !standing.mayAct && gate.isIsolated
        var report = ClusterStatusReport(
            cluster: state.identity?.name.rawValue ?? member?.cluster.rawValue ?? "", node: node, isOpen: standing.mayAct,
            configuration: standing.sentence { state.name(of: $0) },
            leader: standing.log.leader.flatMap { state.nodes[$0]?.name }, model: state.quorum.model,
            isModelAutomatic: state.quorum.isModelAutomatic, isDynamic: state.quorum.isDynamic,
            secondsUntilStop: state.quorum.secondsUntilStop, votesPresent: quorum.votesPresent, votesNeeded: quorum.votesNeeded,
            votesTotal: quorum.votesTotal, tolerance: quorum.sentence,
            warnings: [
                isIsolated ? [ClusterState.isolationWarning(about: node)] : [], linkWarnings(of: standing, state),
                corosyncWarnings(of: standing, state), state.nodeWarnings(at: WallTime(Date())), state.quorumWarnings,
                state.backupWarnings(at: WallTime(Date())), state.replicationWarnings, state.uncommittedFailoverWarnings,
                state.rehearsalWarnings, endingWarnings(),
            ].flatMap(\.self),
            nodes: state.nodes.values.sorted { $0.id < $1.id }.map { member in
                .init(
                    name: member.name, id: member.id, state: isIsolated && member.name == node ? .isolated : member.state,
                    votes: state.votes.nodes[member.id, default: 0],
                    isPresent: standing.members.contains(member.id), isCoordinator: state.coordinator == member.id,
                    machines: state.machines(ownedBy: member.id).count)
            }, witness: witness, index: state.appliedIndex)
        report.configurationLevel = state.level ?? 1
        report.memoryPercent = state.memoryPercent ?? MemoryPromise.usual
        report.deletedRetentionSeconds = state.deletedRetention
        report.quorumRevision = state.revision(of: .quorum)
        report.memoryRevision = state.revision(of: .memory)
        report.balancingRevision = state.revision(of: .balancing)
        report.nodeAdditionProblem = state.nodeAdditionProblem
        report.isIsolated = isIsolated
        report.stopsPausedVMs = state.pauseLimitSeconds != nil
        report.isolationLimitSeconds = state.isolationLimitSeconds
        report.tokenMilliseconds = Int(state.tokenTimeout / .milliseconds(1))
        report.heartbeatTimeoutMilliseconds = Int(state.heartbeatTimeout / .milliseconds(1))
        report.usesMigrationNetwork = state.quorum.resilience?.usesMigrationNetwork ?? true
        return report
    }

    /// One for each network with a broken link, naming whom this node does not reach by it.
    private func linkWarnings(of standing: MembershipStanding, _ state: ClusterState) -> [String] {
        Dictionary(grouping: standing.brokenLinks, by: \.link).sorted { $0.key < $1.key }.map { link, broken in
            let nodes = broken.sorted { $0.node < $1.node }.compactMap { state.nodes[$0.node] }
            guard broken.first?.isOnMigrationNetwork != true else {
                let others = nodes.map { "\($0.name) (\($0.addresses.migration))" }.joined(separator: ", ")
                return "From \(node) the migration network does not reach \(others), so it cannot replace a failed cluster network. "
                    + "Check the network, and allow UDP port 5408 and the API port on it."
            }
            let others = nodes.map { "\($0.name) (\($0.addresses.rings.dropFirst(link).first ?? "no address"))" }.joined(separator: ", ")
            return "From \(node) the \(link == 0 ? "first" : "second") cluster network does not reach \(others). "
                + "The cluster is using another network. Repair this network to restore redundancy."
        }
    }

    private func corosyncWarnings(of standing: MembershipStanding, _ state: ClusterState) -> [String] {
        standing.outdatedCorosyncs.map { id in
            let name = state.name(of: id)
            return
                "Corosync on \(name) still uses an older configuration than the other nodes, and counts votes accordingly. To "
                + "find the cause, run `journalctl -u apusd` on \(name). "
                + "To load the new configuration, run `apus node stop \(name)` and then `apus node start \(name)`."
        }
    }

    public func setMemory(_ request: SetMemoryRequest, expecting revision: Revision?) async throws(APIError) -> ClusterStatusReport {
        try await change([.setMemoryPromise(percent: request.percent)], if: SettingsKey.memory.expecting(revision))
        return try await clusterStatus()
    }

    func setRetention(_ request: SetRetentionRequest) async throws(APIError) -> ClusterStatusReport {
        try await change([.changeRetention(change: .set(seconds: request.seconds))], if: [])
        return try await clusterStatus()
    }

    /// The commands also contain settings that the request omits, so they are valid only for the configuration that they were built from.
    private func commit(_ request: SetQuorumRequest, expecting revision: Revision?, retries: Int = 3) async throws(APIError) {
        let state = try await memberView().state
        if let contradiction = request.contradiction(with: state.quorum, state.witness.condition) { throw error(.refused, contradiction) }
        if let problem = request.problem ?? request.resilience.problem { throw error(.invalid, problem) }
        let (commands, basis) = (request.commands(in: state), state.revision(of: .quorum))
        guard !commands.isEmpty else { return }
        do throws(APIError) {
            try await change(commands, if: SettingsKey.quorum.expecting(basis) + SettingsKey.quorum.expecting(revision))
        } catch {
            guard error.code == .refused, retries > 0, try await memberView().state.revision(of: .quorum) != basis else { throw error }
            try await commit(request, expecting: revision, retries: retries - 1)
        }
    }

    public func setQuorum(_ request: SetQuorumRequest, expecting revision: Revision?) async throws(APIError) -> ClusterStatusReport {
        try await commit(request, expecting: revision)
        if request.isWitnessInMaintenance == true { try await waitForWitnessMaintenance() }
        let changesCorosync = request.tokenMilliseconds != nil || request.usesMigrationNetwork != nil
        if request.isDynamic != nil || request.model != nil || request.isModelAutomatic != nil || changesCorosync {
            await votesFollow(within: .seconds(5))
        }
        return try await clusterStatus()
    }

    /// The votes, and Corosync's count of them, follow a setting step by step; until then a report would tell of what was. Where nodes are
    /// missing they may not follow before those are back.
    private func votesFollow(within limit: Duration) async {
        await poll(within: limit, every: .milliseconds(50)) { await context.engine.isSettled() }
    }

    /// Returns once the votes have followed, so that whoever waits may pull the disk.
    private func waitForWitnessMaintenance() async throws(APIError) {
        let isDone = try await context.engine.wait(within: .seconds(20)) { () async throws(APIError) in
            let view = try await memberView()
            return view.state.witness.condition != .maintenance || view.state.votes.witness == 0 && view.standing.witnessHolder == nil
        }
        guard !isDone else { return }
        guard !Task.isCancelled else { throw error(.timeout, "The request was canceled.") }
        throw error(
            .timeout,
            "The witness cannot enter maintenance yet: the online nodes would lose quorum without its vote. Do not "
                + "disconnect the witness. Start the other nodes, or cancel the maintenance with `apus cluster quorum set "
                + "--witness-maintenance off`.")
    }

    public func forceQuorum(_ request: ForceQuorumRequest) async throws(APIError) -> ClusterStatusReport {
        guard !request.reason.isEmpty else {
            throw error(.invalid, "Specify a reason for forcing quorum. The reason is recorded in the event log.")
        }
        let view = try await memberView()
        guard !view.standing.members.isEmpty else {
            throw error(
                .refused, "Cannot force quorum because Corosync is not running on \(node). Start it with: apus node start \(node)")
        }
        try await context.engine.force(reason: request.reason, requestedBy: requester)
        // Corosync's count follows the log's; whoever forces quorum wants to know whether machines may run.
        try await context.engine.wait(within: .seconds(10)) { () async throws(APIError) in try await memberView().standing.mayAct }
        guard !Task.isCancelled else { throw error(.timeout, "The request was canceled while waiting for quorum.") }
        return try await clusterStatus()
    }

    public func noteEvent(_ request: NoteEventRequest) async throws(APIError) {
        let note = EventNote(node: nil, severity: request.severity ?? .information, cause: nil, sentence: request.sentence)
        try await change(.noteEvent(note: note))
    }

    public func events(after: UInt64) async throws(APIError) -> [ClusterEvent] {
        try await memberView().state.history.filter { $0.id > after }
    }

    public func events(before: UInt64) async throws(APIError) -> [ClusterEvent] {
        try context.requireCluster()
        return archive.events(before: before, atMost: 500)
    }

    func searchEvents(_ query: EventQuery) async throws -> [ClusterEvent] {
        guard EventQuery.limits.contains(query.limit) else {
            throw error(.invalid, "The limit must be between 1 and \(EventQuery.limits.upperBound).")
        }
        // The configuration has the newest events, also if the archive lags or cannot be written.
        let recent = try await memberView().state.history
        let found = Array(recent.reversed().lazy.filter(query.predicate).prefix(query.limit))
        guard found.count < query.limit, let oldest = recent.first?.id, oldest > 1 else { return found }
        var rest = query
        (rest.before, rest.limit) = (min(oldest, query.before ?? .max), query.limit - found.count)
        return found + (try await FileCalls(about: archive.path).run(within: .seconds(40)) { [archive, rest] in archive.search(rest) })
    }

    public func followEvents(after: UInt64) async throws(APIError) -> AsyncThrowingStream<ClusterEvent, any Error> {
        let first = try await events(after: after)
        let (stream, continuation) = AsyncThrowingStream<ClusterEvent, any Error>.makeStream()
        let task = Task {
            for event in first { continuation.yield(event) }
            var last = max(after, first.map(\.id).max() ?? 0)
            do {
                try await context.engine.wait(within: nil) {
                    for event in try await self.events(after: last) {
                        continuation.yield(event)
                        last = max(last, event.id)
                    }
                    return false
                }
                continuation.finish()
            } catch { continuation.finish(throwing: error) }
        }
        continuation.onTermination = { _ in task.cancel() }
        return stream
    }
}
