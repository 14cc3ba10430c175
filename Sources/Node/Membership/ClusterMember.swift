import ClusterModel
import ClusterRules
import ClusterStore
import Corosync
import Executors
import Foundation
import Logging
import Synchronization

/// This node as a member of its cluster: joins Corosync, the replicated configuration, its database and the witness.
///
/// It decides nothing: ``ConfigurationLog`` says what is to be sent, stored and applied, ``ClusterState`` what a change means. Everything
/// that happens goes through this actor, one event after the other, so the log sees one order.
public actor ClusterMember {
    public nonisolated let settings: MemberSettings
    nonisolated let logger: Logger
    nonisolated let delegate: any MemberDelegate
    private let changes: Broadcast
    let store: ConfigurationStore
    // Every change of the configuration passes here several times, on every node: none of them waits for one of Swift's shared threads.
    nonisolated let executor = ThreadExecutor(label: "apus-member")
    public nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

    private var log: ConfigurationLog
    var standing = MembershipStanding()

    /// The newest vote table that is known not to name this node. Kept when the witness that told it has been let go.
    private(set) var turnedAwayAt: UInt64?

    /// The entry that has raised the configuration level, until a snapshot includes it.
    private var levelRiseIndex: UInt64?

    private var hasEnded = false
    /// Stops soon, and said so in the log.
    var isLeaving = false
    private var lastNumber: UInt64 = 0
    private var waiting: [RequestID: Waiting] = [:]
    /// Whether somebody waits for an answer.
    var isAsked: Bool { !waiting.isEmpty }

    /// What entries say that are on their way to a majority, by their place in the log.
    private var proposals: [UInt64: (chain: UInt64, proposal: CommandProposal)] = [:]

    private struct Waiting {
        var continuation: CheckedContinuation<Result<Void, MembershipError>, Never>
        var deadline: ContinuousClock.Instant
        var limit: Duration
        var outcome: EntryOutcome?
        var isCommitted = false
    }

    /// What readers get without waiting for this actor. The state is kept nowhere else: a change would copy what has two holders, the
    /// whole history for each event.
    private nonisolated let view: Mutex<View>
    public struct View: Sendable {
        /// After the last committed change that this node knows.
        public var state = ClusterState()
        public var standing = MembershipStanding()
        /// Until when Corosync's last sign of life counts.
        fileprivate var provenUntil = ContinuousClock.now
        /// The end of this node's ``PeerLease``, on ``MonotonicClock``.
        fileprivate var peerLeaseEnd: Duration?

        /// Whether Corosync is late with its sign of life. That is the first hint of a failed node, well before a new ring forms.
        public var isCorosyncLate: Bool { provenUntil - .now < state.ringToken * 5 / 4 }
    }

    /// While this node is in one.
    var group: ProcessGroup?
    /// The members of the group that the log knows.
    var logMembers: [ClusterRules.GroupMember] = []
    /// The levels that were announced since the group last changed. Unlike the standing's levels, they are the same on all members.
    var announcedLevels: [NodeID: Int] = [:]
    // Each is emptied by one task, in order. What was meant for a witness that is gone goes with it: the log asks again.
    var witnessWork = Inbox<WitnessWork>()
    var wakeVoter = Inbox<Void>(keepsLast: true)
    /// Of the loops that follow what is known here.
    enum Follower { case duties, corosync, witness, links }
    private var turns: [Follower: Inbox<Void>] = [:]
    /// Something is known that was not when the followers had their last turn.
    private var hasNews = false
    private var beats = BeatSchedule(now: .now)

    let map = ConfigurationMap()
    let control = CorosyncControl()
    var currentRing: RingID?
    /// While Corosync is there.
    var votequorum: Votequorum?
    /// The time of votequorum's last event, or of the last reload by this node.
    var votesChangedAt = ContinuousClock.now
    var witnessPort: WitnessPort?
    var echo = Echo()
    var peerLease: PeerLease
    var holdsMessages = false
    var corosyncVersions = CorosyncVersions()
    var corosyncFileCache: (state: ClusterState, file: CorosyncConfiguration?)?
    /// Members that have not been part of an open cluster since they booted.
    var newcomers: Set<NodeID> = []
    /// Whether this node is one.
    var isNewcomer: Bool
    var quorumOutage = QuorumOutage()
    /// For the history, as soon as it can be written.
    var notes: [EventNote] = []
    enum WitnessWork: Sendable {
        case read(token: UInt64)
        case write(ReplicaImage, token: UInt64)
    }

    /// Opens this node's replica.
    ///
    /// - Parameters:
    ///   - seed: What a new member begins with; used only if the database has never held anything.
    ///   - changes: Signaled after each change of ``now``.
    /// - Throws: ``StoreError`` when the database cannot be used; ``StoreError/damaged(path:reason:)`` is dealt with here: it is put aside, and
    ///   the replica catches up from the others without being counted until then.
    public init(
        settings: MemberSettings, seed: ReplicaImage?, delegate: any MemberDelegate, changes: Broadcast = Broadcast(), logger: Logger
    ) async throws {
        self.settings = settings
        self.delegate = delegate
        self.changes = changes
        self.logger = logger
        view = Mutex(View())
        let hasBooted = settings.bootMark.map { !FileManager.default.fileExists(atPath: $0) } ?? false
        isNewcomer = hasBooted
        peerLease = PeerLease(restartedAt: hasBooted ? nil : MonotonicClock().now)
        let opened = try await Self.open(settings, seed: seed, logger)
        store = opened.store
        notes = opened.notes
        log = try ConfigurationLog(
            settings: .init(
                member: ClusterRules.GroupMember(node: settings.node, process: UInt32(bitPattern: getpid())),
                incarnation: .random(in: 1 ... .max)),
            image: opened.image)
    }

    private static func open(
        _ settings: MemberSettings, seed: ReplicaImage?, _ logger: Logger
    ) async throws(StoreError) -> (store: ConfigurationStore, image: ReplicaImage?, notes: [EventNote]) {
        func attempt() async throws(StoreError) -> ConfigurationStore {
            try await ConfigurationStore.open(folder: settings.storeFolder, cluster: settings.cluster, node: settings.node)
        }
        let store: ConfigurationStore
        // For the history of the cluster, which can be written only once this node takes part again.
        var notes: [EventNote] = []
        func tell(_ sentence: String, because cause: String?) {
            notes.append(EventNote(node: settings.node, severity: .warning, cause: cause, sentence: sentence))
        }
        do throws(StoreError) { store = try await attempt() } catch {
            guard case .damaged = error else { throw error }
            let aside = try ConfigurationStore.quarantine(folder: settings.storeFolder)
            logger.error(
                "the local copy of the cluster configuration is damaged; moving it aside and fetching it from the other nodes",
                metadata: ["reason": "\(error)", "aside": "\(aside ?? "nothing")"])
            tell(
                "The copy of the cluster configuration on \(settings.name) was damaged. It was moved aside and fetched again.",
                because: "\(error)")
            store = try await attempt()
        }
        switch try await store.memory {
        case .lost:
            if notes.isEmpty {
                logger.error(
                    "the local copy of the cluster configuration is missing; fetching it from the other nodes",
                    metadata: ["path": "\(store.path)"])
                tell("The copy of the cluster configuration on \(settings.name) was missing and was fetched again.", because: nil)
            }
            return (store, nil, notes)
        case .fresh:
            guard let seed else {
                // A node that has just been added, or one whose folder was removed with every trace in it.
                logger.notice("no local copy of the cluster configuration exists yet; fetching it from the other nodes")
                return (store, nil, notes)
            }
            try await store.make([.promise(epoch: seed.position.promised), .adopt(seed)])
            return (store, try await store.load(), notes)
        default: return (store, try await store.load(), notes)
        }
    }

    /// Takes part until cancelled.
    public func run() async {
        feed(.tick)
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.followGroup() }
            group.addTask { await self.followQuorum() }
            group.addTask { await self.followWitness() }
            group.addTask(executorPreference: executor.tasks) { await self.followCorosync() }
            group.addTask(executorPreference: executor.tasks) { await self.followLinks() }
            group.addTask { await self.beatUntilCancelled() }
            group.addTask(executorPreference: executor.tasks) { await self.doDuties() }
            await group.waitForAll()
        }
        do { try await store.close() } catch { logger.error("failed to close the configuration store", metadata: ["reason": "\(error)"]) }
    }

    // MARK: Reading

    /// The configuration as of ``ClusterState/appliedIndex``, and where this node stands. Never waits.
    public nonisolated var now: View {
        var now = view.withLock { $0 }
        // Also when this service was stopped itself, and is read before it noticed.
        let standing = now.standing
        if standing.isRingDecided, !standing.members.isEmpty, ContinuousClock.now > now.provenUntil { now.standing.isCorosyncSilent = true }
        now.standing.hasPeerLease = now.peerLeaseEnd.map { MonotonicClock().now < $0 } ?? false
        return now
    }

    func publishPeerLease(until end: Duration?) { view.withLock { $0.peerLeaseEnd = end } }

    /// Corosync was alive at a time, and counts as such for a while after.
    func provenAlive(until end: ContinuousClock.Instant) { view.withLock { $0.provenUntil = end } }

    func publish() {
        noteNews()
        standing.awaitsLevel = view.withLock { SupportWindow.excludes($0.state) }
        standing.hasQuorum = RingQuorum.holds(votequorum: standing.isQuorate, ring: standing.ring, tables: log.tables)
        if standing.isRingDecided {
            quorumOutage.note(hasQuorum: standing.hasQuorum, at: MonotonicClock().now, minimum: configuration.tokenTimeout)
        }
        let standing = standing
        let state = view.withLock {
            $0.standing = standing
            return $0.state
        }
        delegate.standingChanged(standing, state)
        changes.signal()
    }

    // MARK: Changing

    /// Orders a change, and waits until it is durable on a majority of votes and applied here.
    ///
    /// - Parameters:
    ///   - requestedBy: Who asked, for the history; nil when the cluster itself does.
    public nonisolated func propose(
        _ command: ClusterCommand, requestedBy: String? = nil, within limit: Duration = .seconds(10)
    ) async throws(MembershipError) {
        try await order(command, requestedBy, within: limit, needsOpenLog: true) { .propose($0) }
    }

    /// Goes on without a majority, as an operator orders. See Docs/decisions/0004-commit-rule.md for what may be lost.
    public nonisolated func force(
        _ command: ClusterCommand, requestedBy: String, within limit: Duration = .seconds(30)
    ) async throws(MembershipError) {
        try await order(command, requestedBy, within: limit, needsOpenLog: false) { .force($0) }
    }

    /// Outside of the actor: its caller goes on as soon as there is an answer, without waiting for the actor's thread once more.
    private nonisolated func order(
        _ command: ClusterCommand, _ requestedBy: String?, within limit: Duration, needsOpenLog: Bool,
        as event: @escaping @Sendable (Proposal) -> ClusterRules.ReplicationInput
    ) async throws(MembershipError) {
        let payload: [UInt8]
        do throws(ClusterCodingError) {
            payload = try ClusterCoding.bytes(of: CommandProposal(time: WallTime(Date()), requestedBy: requestedBy, command: command))
        } catch { throw .coding(error) }
        let votes = command.votes
        let raisesLevel = if case .raiseLevel = command { true } else { false }
        let result: Result<Void, MembershipError> = await withCheckedContinuation { continuation in
            executor.run {
                self.assumeIsolated { member in
                    let standing = member.standing.log
                    guard !member.hasEnded else {
                        return continuation.resume(returning: .failure(.ended(node: member.settings.name)))
                    }
                    guard standing.isOpen || !needsOpenLog else {
                        let sentence = standing.sentence(names: member.names)
                        return continuation.resume(returning: .failure(.notOpen(node: member.settings.name, standing: sentence)))
                    }
                    if needsOpenLog, !raisesLevel, member.standing.awaitsLevel {
                        let reason = SupportWindow.levelPending
                        return continuation.resume(returning: .failure(.notOpen(node: member.settings.name, standing: reason)))
                    }
                    member.lastNumber += 1
                    let request = RequestID(
                        node: member.settings.node, incarnation: member.log.settings.incarnation, number: member.lastNumber)
                    member.waiting[request] = Waiting(continuation: continuation, deadline: .now + limit, limit: limit)
                    member.feed(event(Proposal(request: request, payload: payload, votes: votes)))
                }
            }
        }
        return try result.get()
    }

    /// Answers all who wait, and takes nothing more.
    private func end() {
        hasEnded = true
        let left = waiting
        waiting = [:]
        for entry in left.values { entry.continuation.resume(returning: .failure(.ended(node: settings.name))) }
    }

    /// With every tick, instead of a timer for each.
    private func giveUpTheLate() {
        let now = ContinuousClock.now
        for (request, entry) in waiting where entry.deadline <= now {
            waiting[request] = nil
            feed(.giveUp(request))
            entry.continuation.resume(returning: .failure(.unanswered(node: settings.name, seconds: Int(entry.limit.components.seconds))))
        }
    }

    private func settle(_ request: RequestID) {
        guard let entry = waiting[request], entry.isCommitted, let outcome = entry.outcome else { return }
        waiting[request] = nil
        switch outcome {
        case .applied, .repeated: entry.continuation.resume(returning: .success(()))
        case .rejected(let rejection): entry.continuation.resume(returning: .failure(.rejected(rejection)))
        }
    }

    private func answered(_ request: RequestID, _ result: ProposalResult) {
        switch result {
        case .committed:
            waiting[request]?.isCommitted = true
            settle(request)
        case .refused(let refusal):
            waiting.removeValue(forKey: request)?.continuation.resume(returning: .failure(.refused(refusal)))
        case .unknown:
            waiting.removeValue(forKey: request)?.continuation.resume(returning: .failure(.outcomeUnknown(node: settings.name)))
        }
    }

    // MARK: The log

    /// Tells the log, and does what it wants. There is no suspension in here: nothing comes between an event and its effects.
    func feed(_ event: ClusterRules.ReplicationInput) {
        if case .delivered(let sender, _) = event, case .open(_, sender.node, _) = standing.log.phase { beats.leaderHeardAt = .now }
        let effects = log.handle(event, at: MonotonicClock().now)
        for effect in effects { perform(effect) }
        for case .persist(let changes, _) in effects { readAhead(changes) }
    }

    /// What is on its way to a majority is read while the disks work.
    private func readAhead(_ changes: [DurableChange]) {
        guard isApplying else { return }
        let applied = view.withLock { $0.state.appliedIndex }
        for case .append(let entries) in changes {
            for entry in entries where entry.index > applied {
                // What cannot be read is no matter before it is committed.
                if let proposal = try? ClusterCoding.proposal(from: entry.payload) { proposals[entry.index] = (entry.chain, proposal) }
            }
        }
    }

    private func perform(_ effect: ReplicationOutput) {
        switch effect {
        case .send(let message): send(.log(message))
        case .persist(let changes, let token): persist(changes, token)
        case .readWitness(let token): witnessWork.put(.read(token: token))
        case .writeWitness(let image, let token): witnessWork.put(.write(image, token: token))
        case .restore(let bytes, _): restore(bytes)
        case .committed(let entries): apply(entries)
        case .answer(let request, let result): answered(request, result)
        case .takeSnapshot: takeSnapshot()
        case .dropped(let entries, let acknowledged):
            proposals = [:]
            reportDropped(entries, acknowledged)
        case .status(let status):
            if status.isOpen != standing.log.isOpen || status.phase != standing.log.phase {
                logger.notice("configuration log status changed", metadata: ["is": "\(status.sentence(names: names))"])
            }
            standing.log = status
            if case .turnedAway(let version) = status.phase { turnedAwayAt = max(turnedAwayAt ?? 0, version) }
            publish()
        }
    }

    private func restore(_ bytes: [UInt8]) {
        proposals = [:]
        do throws(ClusterCodingError) {
            let state = try ClusterCoding.state(from: bytes)
            view.withLock { $0.state = state }
            standing.logProblem = nil
        } catch {
            stopApplying("\(error)")
        }
        publish()
    }

    private func apply(_ entries: [LogEntry]) {
        var answered: [RequestID] = []
        for entry in entries where isApplying {
            let read = proposals.removeValue(forKey: entry.index).flatMap { $0.chain == entry.chain ? $0.proposal : nil }
            do throws(UnusableEntry) {
                let (isFormed, level) = view.withLock { ($0.state.identity != nil, $0.state.level) }
                let outcome = try view.withLock { view throws(UnusableEntry) in try ClusterRules.apply(entry, read, to: &view.state) }
                if isFormed, view.withLock({ $0.state.level }) != level { levelRiseIndex = entry.index }
                if entry.request.node == settings.node, waiting[entry.request] != nil {
                    waiting[entry.request]?.outcome = outcome
                    answered.append(entry.request)
                }
            } catch { stopApplying("\(error)") }
        }
        // First: whoever is answered may look at what it came to.
        publish()
        for request in answered { settle(request) }
    }

    private var isApplying: Bool { standing.logProblem == nil }

    /// A node that cannot read the log must not go on as if the entry had not been: it would have another configuration than the others.
    private func stopApplying(_ reason: String) {
        guard isApplying else { return }
        standing.logProblem = reason
        logger.critical("cannot apply the configuration log any longer", metadata: ["reason": "\(reason)"])
    }

    private func takeSnapshot() {
        guard isApplying else { return }
        do throws(ClusterCodingError) {
            let state = configuration
            feed(.snapshotReady(state: try ClusterCoding.bytes(of: state), index: state.appliedIndex))
        } catch { logger.error("failed to create a configuration snapshot", metadata: ["reason": "\(error)"]) }
    }

    /// After a snapshot, this node never replays the entries of a lower level again. The log declines it while its disk is busy.
    private func takeSnapshotAfterLevelRise() {
        guard let index = levelRiseIndex else { return }
        if log.snapshotIndex < index { takeSnapshot() } else { levelRiseIndex = nil }
    }

    /// The names of the nodes, for sentences.
    var names: @Sendable (NodeID) -> String {
        let state = configuration
        return { state.name(of: $0) }
    }
    nonisolated var configuration: ClusterState { view.withLock { $0.state } }
    var ownMember: ClusterRules.GroupMember { log.settings.member }
    var committedVotes: VoteTable { log.votes }
    var position: ReplicaPosition { log.position }
    var voteTables: [VoteTable] { log.tables }
    var votersPresent: VotersPresent { log.votersPresent }

    private func beatUntilCancelled() async {
        beat()
        await waitForCancellation()
        // Nobody gives up the late any more. Duties of this member may wait for an answer too, and ``run()`` waits for them.
        end()
    }

    /// The one clock of this member: all that looks at the time, or at what may have changed, does it in step, and the processor wakes once.
    private func beat() {
        guard !hasEnded else { return }
        if holdsMessages { updateMessageHold() }
        if holdsMessages || !standing.isRingDecided { feed(.heldUp) }
        feed(.tick)
        giveUpTheLate()
        let isHalfSecond = beats.beginRoundIfDue(at: .now)
        listenToCorosync(isRound: isHalfSecond)
        if isHalfSecond {
            wakeVoter.put(())
            takeSnapshotAfterLevelRise()
        }
        if isHalfSecond || hasNews {
            hasNews = false
            for inbox in turns.values { inbox.put(()) }
        }
        scheduleBeat(at: beats.next(after: .now, isAtRest: isAtRest, echoDue: nextEcho))
    }

    /// Whether the log is open and complete, and no request or message waits.
    private var isAtRest: Bool {
        guard case .open(_, _, behind: false) = standing.log.phase else { return false }
        return standing.mayAct && standing.isRingDecided && !holdsMessages && !isAsked
    }

    private func scheduleBeat(at time: ContinuousClock.Instant) {
        executor.setAlarm(at: time) { [weak self] in self?.assumeIsolated { $0.beat() } }
    }

    /// The turns of a loop: the first at once, then within a tenth of a second after something changed, and twice a second. Ends when the task
    /// that iterates is cancelled.
    func turns(of follower: Follower) -> Inbox<Void> {
        let inbox = Inbox<Void>(keepsLast: true)
        inbox.put(())
        turns[follower] = inbox
        return inbox
    }
    /// For what changes without ``publish()``.
    func noteNews() {
        hasNews = true
        if let earlier = beats.noteChange(at: .now) { scheduleBeat(at: earlier) }
    }

    private func persist(_ changes: [DurableChange], _ token: UInt64) {
        store.submit(changes) { result in
            self.executor.run { self.assumeIsolated { $0.persisted(result, token) } }
        }
    }

    private func persisted(_ result: Result<Void, StoreError>, _ token: UInt64) {
        switch result {
        case .success: feed(.persisted(token: token))
        case .failure(let error):
            logger.error("failed to write the local copy of the cluster configuration", metadata: ["reason": "\(error)"])
            feed(.persistFailed(token: token, reason: "\(error)"))
        }
    }
}
