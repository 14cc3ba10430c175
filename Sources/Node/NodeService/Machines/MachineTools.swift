import ClusterAPI
import ClusterModel
import Logging
import QEMU

/// What the machines of a node share: the ways to disks, configuration, other nodes and the host. None of it knows what is in a machine.
struct MachineTools: Sendable {
    let configuration: NodeConfiguration
    let storage: StorageAccess
    let registry: any MachineRegistry
    let peers: Peers
    let host: HostCapabilities
    let store: MachineStore
    let gate: QuorumGate
    let roster: MachineRoster
    let departures: Departures
    let untold: UntoldFindings
    let networks: HostNetworks
    let logger: Logger
    let senderFilters = SenderFilters()
    let scopes = MachineScopes()
    let certificateWarning = CertificateWarning()
    let heartbeat: HeartbeatProcess
}

/// A part of the node that looks after machines, or uses what they share.
protocol MachinePart: NodePart {
    nonisolated var tools: MachineTools { get }
}

extension MachinePart {
    nonisolated var configuration: NodeConfiguration { tools.configuration }
    nonisolated var storage: StorageAccess { tools.storage }
    nonisolated var registry: any MachineRegistry { tools.registry }
    nonisolated var peers: Peers { tools.peers }
    nonisolated var host: HostCapabilities { tools.host }
    nonisolated var roster: MachineRoster { tools.roster }
    nonisolated var logger: Logger { tools.logger }
    /// With what a machine's memory is sent and received here.
    nonisolated func streams(of machine: LocalMachine) -> MemoryStreams {
        MemoryStreams(identityFolder: configuration.directories.identity + "/qemu", user: machine.process.user)
    }
    nonisolated var sharedRoom: SharedRoom { SharedRoom(tools: tools) }

    /// Notes something for the cluster's history, which can be told only with quorum.
    nonisolated func tell(_ machine: VMName, _ sentence: String, problem: String? = nil, _ severity: ClusterEvent.Severity? = nil) {
        guard registry.needsQuorum else { return }
        tools.untold.add(ReconciliationFinding(machine: machine, problem: problem, sentence: sentence, severity: severity))
    }
}
