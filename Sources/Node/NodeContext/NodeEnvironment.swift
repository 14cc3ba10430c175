import ClusterAPI
import ClusterModel
import Executors
import Logging
import Membership

/// The node's configuration, its view of the cluster and its connections to the other nodes.
package struct NodeEnvironment: Sendable {
    package let configuration: NodeSettings
    package let registry: any MachineRegistry
    package let peers: Peers
    package let logger: Logger
    package let gate = QuorumGate()
    /// The long work of this node.
    package let jobs: JobRegistry
    /// Events about local VMs that are not in the cluster's log yet.
    package let pendingEvents = PendingEvents()
    /// The facts of all nodes, while this node is the leader.
    package let polledFacts = PolledFacts()
    /// The condition that this node reports in its facts.
    package let condition = LocalCondition()
    package let fenceDevices: FenceDeviceResults
    package let backendHealth = BackendHealth()
    /// The file shares that this node cannot use.
    package let shareFaults = ShareFaults()
    /// The local VMs whose current firewall rules are not loaded.
    package let firewallFaults = FirewallFaults()

    package init(configuration: NodeSettings, registry: any MachineRegistry, peers: Peers, logger: Logger) {
        self.configuration = configuration
        self.registry = registry
        self.peers = peers
        self.logger = logger
        jobs = JobRegistry(node: configuration.node)
        fenceDevices = FenceDeviceResults(directory: configuration.directories.state, logger: logger)
    }
}

/// A part of the node service that uses the ``NodeEnvironment``.
package protocol NodeComponent: NodePart {
    nonisolated var environment: NodeEnvironment { get }
}

extension NodeComponent {
    package nonisolated var configuration: NodeSettings { environment.configuration }
    package nonisolated var registry: any MachineRegistry { environment.registry }
    package nonisolated var peers: Peers { environment.peers }
    package nonisolated var logger: Logger { environment.logger }
    package nonisolated var gate: QuorumGate { environment.gate }
    package nonisolated var jobs: JobRegistry { environment.jobs }

    /// Queues an event for the cluster's log. It is written when the node has quorum.
    package nonisolated func recordEvent(
        _ machine: VMName, _ sentence: String, problem: String? = nil, _ severity: ClusterEvent.Severity? = nil
    ) {
        environment.pendingEvents.add(ReconciliationFinding(machine: machine, problem: problem, sentence: sentence, severity: severity))
    }

    /// Queues a warning about a condition that the caller may observe again and again. See ``ConditionFilter``.
    package nonisolated func recordCondition(_ machine: VMName, _ sentence: String) {
        if environment.pendingEvents.admit(sentence, about: machine) { recordEvent(machine, sentence, .warning) }
    }

    /// For everything that starts, moves or changes something.
    ///
    /// Waits a moment where the answer is about to be yes: a cluster that was just formed, or a node that came or went.
    package nonisolated func requireQuorum(to doing: String) async throws(APIError) {
        try registry.requireCluster()
        await poll(within: .seconds(3), every: .milliseconds(50)) { () -> Bool in gate.mayStart ? true : await !isDeciding }
        guard gate.mayStart else {
            throw error(
                .refused,
                "\(node) cannot \(doing): its cluster partition has no quorum, or quorum is still being established. See: "
                    + "apus cluster status")
        }
    }

    private nonisolated var isDeciding: Bool {
        get async {
            guard let standing = await registry.view?.standing else { return false }
            return standing.hasQuorum || !standing.isRingCertain
        }
    }
}
