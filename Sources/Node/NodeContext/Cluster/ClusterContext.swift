import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Logging
import Membership
import NodeIdentity
import Synchronization

/// What the node's API shows on the cluster network.
public protocol ShownIdentity: Sendable {
    /// The certificate of a node that belongs to no cluster.
    func showFree(_ identity: FreeNodeIdentity) throws
    /// Those of a member.
    ///
    /// - Parameter isRenewal: The cluster is the same as before.
    func showMember(folder: String, isRenewal: Bool) throws
}

/// What a node service needs to be taken into a cluster, and to form one.
public final class ClusterContext: Sendable {
    package let settings: NodeSettings
    package let folder: ClusterFolder
    package let shown: any ShownIdentity
    package let engine: MemberRunner
    package let delegate: EngineDelegate
    private let admission: Admission
    private let membership = Mutex<MemberRecord?>(nil)
    private struct Opened {
        var joinHandler: JoinHandler
        var free: FreeNodeIdentity
    }
    private let opened = Mutex<Opened?>(nil)
    private let startup = Mutex<(isRunning: Bool, problem: String?)>((false, nil))

    public init(
        settings: NodeSettings, folder: ClusterFolder, shown: any ShownIdentity, logger: Logger
    ) {
        self.settings = settings
        self.folder = folder
        self.shown = shown
        admission = Admission(node: settings.node, identity: folder.identity)
        delegate = EngineDelegate(node: settings.node, folder: folder, admission: admission, logger: logger)
        engine = MemberRunner(folder: folder, runtimeFolder: settings.directories.runtime, delegate: delegate, logger: logger)
    }

    /// The cluster this node belongs to; nil while it is free.
    package var member: MemberRecord? { membership.withLock { $0 } }
    package func become(_ member: MemberRecord?) {
        let before = membership.withLock { membership in
            defer { membership = member }
            return membership
        }
        if before?.clusterID != member?.clusterID { admission.begin(with: member) }
    }

    /// Whether Corosync and the engine have been started since the service was.
    package var engineRuns: Bool {
        get { startup.withLock { $0.isRunning } }
        set { startup.withLock { $0.isRunning = newValue } }
    }

    /// Why the last attempt to start the engine failed; nil if it succeeded.
    package var startProblem: String? {
        get { startup.withLock { $0.problem } }
        set { startup.withLock { $0.problem = newValue } }
    }

    /// How far this node has got in joining its cluster.
    package func memberState() async -> JoinState {
        guard member != nil else { return JoinState(phase: .failed, note: "\(settings.node) is not a member of a cluster.") }
        return engineRuns ? await engine.state() : JoinState(phase: .starting, note: startProblem ?? "Corosync is starting.")
    }

    /// The configuration, if it is this node that decides.
    package func stateToLead() async -> ClusterState? {
        guard let id = member?.nodeID, let view = await engine.view, view.standing.isCurrent,
            case .open(_, leader: id, _) = view.standing.log.phase
        else { return nil }
        return view.state
    }

    /// For whatever makes sense only in a cluster.
    package func requireCluster() throws(APIError) {
        guard member == nil else { return }
        let node = settings.node
        throw APIError(
            .refused,
            "\(node) is not a member of a cluster. Create one with `apus cluster create NAME --nodes \(node),...`, or run "
                + "`apus node add TOKEN` on a node of an existing cluster.", node: node)
    }

    /// Begins to serve a node, and shows what it is.
    package func open(for host: any JoiningHost, machineGroup: UInt32, now: Date, logger: Logger) async throws {
        let joinHandler = JoinHandler(node: settings.node, folder: folder, machineGroup: machineGroup, host: host, logger: logger)
        let free = try FreeNodeIdentity.loadOrCreate(
            in: settings.directories.state + "/joining", node: settings.node.rawValue, now: now)
        opened.withLock { $0 = Opened(joinHandler: joinHandler, free: free) }
        // Before the first request: what the configuration says is known only later, perhaps much later.
        become(try folder.member())
        if member != nil {
            try shown.showMember(folder: folder.identity, isRenewal: false)
        } else {
            try shown.showFree(free)
        }
    }

    package var joinHandler: JoinHandler { get throws(APIError) { try whatWasOpened().joinHandler } }
    package var free: FreeNodeIdentity { get throws(APIError) { try whatWasOpened().free } }

    private func whatWasOpened() throws(APIError) -> Opened {
        guard let opened = opened.withLock({ $0 }) else { throw APIError(.unreachable, "The node service is starting.") }
        return opened
    }

    /// Why the holder of a certificate of the cluster may call nothing all the same.
    public func refusal(of holder: Holder) -> APIError? { admission.refusal(of: holder) }

    package func close() async {
        await engine.detach()
    }
}
