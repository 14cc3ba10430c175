import ClusterAPI
import ClusterModel
import ClusterRules
import Corosync
import Executors
import Foundation
import Logging

/// Runs Corosync and a ``ClusterMember`` on it, as the cluster folder says.
public actor MemberRunner: ConfigurationSource {
    private let folder: ClusterFolder
    private let runtimeFolder: String?
    private let corosync: CorosyncLifecycle
    private let delegate: any MemberDelegate
    private let logger: Logger
    private nonisolated let changes = Broadcast()
    private var member: ClusterMember? { didSet { changes.signal() } }
    private var running: Task<Void, Never>?
    private var starting: Task<Void, any Error>?

    /// - Parameter runtimeFolder: One that is empty after a boot.
    public init(folder: ClusterFolder, runtimeFolder: String? = nil, delegate: any MemberDelegate, logger: Logger) {
        self.folder = folder
        self.runtimeFolder = runtimeFolder
        corosync = CorosyncLifecycle(folder: folder)
        self.delegate = delegate
        self.logger = logger
    }

    /// Installs Corosync's files if they are not there, starts Corosync unless it runs, and joins the others. Returns without waiting
    /// for a majority. When the engine runs already, only Corosync is started, if it has ended.
    public func start(_ record: MemberRecord) async throws(APIError) {
        guard member == nil else {
            guard corosync.isStopped else { return }
            try await corosync.start(record)
            return logger.warning("Corosync had exited and was restarted")
        }
        // Whoever comes while it is being started waits for the same start: two engines must not open one database.
        let task = starting ?? Task { try await self.begin(record) }
        starting = task
        defer { if starting == task { starting = nil } }
        do { try await task.value } catch {
            throw Self.translated(error, "\(record.node) cannot start as a member of cluster \(record.cluster)")
        }
    }

    private func begin(_ record: MemberRecord) async throws(APIError) {
        do {
            try await corosync.start(record)
            let image = try Data(contentsOf: URL(filePath: folder.initialImage))
            // A node that joins a running cluster begins with nothing: the others bring it the configuration as it then is.
            let seed = image.isEmpty ? nil : try JSONDecoder().decode(ReplicaImage.self, from: image)
            try FileManager.default.createDirectory(atPath: folder.store, withIntermediateDirectories: true)
            let settings = MemberSettings(
                cluster: record.clusterID, node: record.nodeID, name: record.node, storeFolder: folder.store,
                bootMark: runtimeFolder.map { $0 + "/member-since-boot" })
            let member = try await ClusterMember(settings: settings, seed: seed, delegate: delegate, changes: changes, logger: logger)
            if seed != nil { try folder.spendInitialImage() }
            self.member = member
            running = Task { await member.run() }
        } catch { throw Self.translated(error, "\(record.node) cannot start as a member of cluster \(record.cluster)") }
    }

    /// What the engine knows; nil while it does not run.
    public var view: ClusterMember.View? { member?.now }
    package nonisolated var viewChanges: Broadcast? { changes }

    /// Grants a ``PeerLease`` to another node.
    public func grantLease(_ request: PeerLeaseRequest) async throws(APIError) {
        guard await member?.grantLease(request) == true else {
            throw APIError(.refused, "Node \(request.node) is not a current member of this partition. Check: apus cluster status")
        }
    }

    /// Renews this node's ``PeerLease`` with one node.
    ///
    /// - Parameter send: Delivers the request to another node, and throws unless that node has granted the lease.
    public func renewLease(by node: NodeID, _ send: @Sendable (PeerLeaseRequest) async throws -> Void) async throws {
        try await member?.renewLease(by: node, send)
    }

    /// Goes on with the nodes that are present, without a majority, as an operator orders.
    public func force(reason: String, requestedBy: String) async throws(APIError) {
        guard let member else { throw APIError(.refused, "The cluster engine is not running on this node.") }
        do { try await member.forceQuorum(reason: reason, requestedBy: requestedBy) } catch { throw APIError(.refused, "\(error)") }
    }

    /// How far this node is, for those who wait for it: ``JoinState/Phase/open`` when it holds everything in an open epoch.
    public func state() async -> JoinState {
        guard let view = member?.now else { return JoinState(phase: .starting, note: "The cluster engine is not running.") }
        let note = view.standing.sentence { view.state.name(of: $0) }
        guard view.standing.mayAct, case .open(_, _, false) = view.standing.log.phase else {
            return JoinState(phase: .starting, note: note)
        }
        return JoinState(phase: .open, note: note)
    }

    /// The committed configuration as this node knows it; nil while there is none.
    public func configuration() async -> ClusterState? {
        member.map(\.now.state).flatMap { $0.identity == nil ? nil : $0 }
    }

    /// Whether nothing is left to follow from the last change of nodes: no change of votes is due, and Corosync runs and counts as the
    /// configuration asks for, on all members.
    public func isSettled() async -> Bool { await member?.isSettled() ?? false }

    /// The corosync.conf that a configuration asks for.
    public nonisolated func corosyncConfiguration(of state: ClusterState) throws(APIError) -> String {
        guard let configuration = CorosyncConfiguration(of: state) else {
            throw APIError(.failed, "The configuration does not define a cluster.")
        }
        do { return try configuration.text() } catch { throw APIError(.refused, "\(error)") }
    }

    /// Proposes a change, and returns its outcome and the log's reason for a rejection.
    public func submit(
        _ command: ClusterCommand, requestedBy: String?, within limit: Duration = .seconds(10)
    ) async -> (outcome: OrderOutcome, rejection: CommandRejection?) {
        guard let member else { return (.notTaken("The cluster engine is not running on this node."), nil) }
        do throws(MembershipError) {
            try await member.proposeWhenSettled(command, requestedBy: requestedBy, within: limit)
            return (.applied, nil)
        } catch {
            switch error {
            case .rejected(let rejection): return (.rejected("\(rejection)"), rejection)
            case .notOpen, .refused, .coding: return (.notTaken("\(error)"), nil)
            case .unanswered, .outcomeUnknown, .ended: return (.unknown("\(error)"), nil)
            }
        }
    }

    /// Orders a change; returns once it is committed and applied here.
    public func propose(_ command: ClusterCommand, requestedBy: String?) async throws(APIError) {
        guard let member else { throw APIError(.refused, "The cluster engine is not running on this node.") }
        do { try await member.proposeWhenSettled(command, requestedBy: requestedBy) } catch {
            if case .rejected(let rejection) = error { throw APIError(rejection: rejection) }
            let code: APIError.Code =
                switch error {
                case .unanswered, .outcomeUnknown: .timeout
                default: .refused
                }
            throw APIError(code, "\(error)")
        }
    }

    /// Says in the log that this node stops, and waits until the others can go on without it.
    ///
    /// - Parameter isForGood: It will not come back, so it keeps no vote.
    /// - Returns: False when they could not, and this node takes part as before.
    public func takeLeave(isForGood: Bool, reason: String) async -> Bool {
        await member?.takeLeave(isForGood: isForGood, reason: reason) ?? true
    }

    /// A key that every member has, and nobody else; nil while the engine does not run here, or the key cannot be read.
    public func key(for use: String) async -> [UInt8]? { try? await member?.key(for: use) }

    /// What is seen of another node; nil while the engine does not run here, or if the task was canceled.
    public func signsOfLife(of node: NodeID) async -> SignsOfLife? { await member?.signsOfLife(of: node) }

    /// Takes the right to write to the witness disk from a node that was evicted.
    ///
    /// - Returns: False when there is no witness that knows such a right.
    public func expelFromWitness(_ node: NodeID) async throws -> Bool { try await member?.expelFromWitness(node) ?? false }

    /// Stops the engine, then Corosync, so that the others see this node leave. Fine when nothing runs.
    public func stop() async throws(APIError) {
        await detach()
        do { try await corosync.stop() } catch { throw Self.translated(error, "Cannot stop Corosync") }
    }

    /// Takes Corosync's files away again; it is stopped.
    public func uninstall() async throws(APIError) {
        do { try corosync.uninstall() } catch { throw Self.translated(error, "Cannot remove the Corosync files") }
    }

    /// Ends the engine alone: Corosync goes on, because a restart of the node service must not change the cluster.
    public func detach() async {
        // Its own errors were told to whoever started it.
        _ = await starting?.result
        running?.cancel()
        await running?.value
        running = nil
        member = nil
    }

    private static func translated(_ error: any Error, _ doing: String) -> APIError {
        error as? APIError ?? APIError(.failed, "\(doing): \(error)")
    }
}

extension ClusterMember {
    /// Proposes a change, and repeats that while a membership change keeps the log closed. A closed log has not taken the change.
    fileprivate nonisolated func proposeWhenSettled(
        _ command: ClusterCommand, requestedBy: String?, within limit: Duration = .seconds(10)
    ) async throws(MembershipError) {
        try await retry(within: min(limit, MembershipStanding.settlingLimit), every: .milliseconds(10)) {
            () async throws(MembershipError) in
            try await propose(command, requestedBy: requestedBy, within: limit)
        } if: { error in
            guard case .notOpen = error else { return false }
            let standing = now.standing
            return standing.isSettling || standing.log.isOpen
        }
    }
}
