import ClusterAPI
import ClusterModel
import Logging
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import VMMigration
import VMProcess

/// What the machines of a node share: the ways to disks, configuration, other nodes and the host. None of it knows what is in a machine.
struct MachineTools: Sendable {
    let environment: NodeEnvironment
    let storage: StorageAccess
    let host: HostCapabilities
    let store: MachineStore
    let roster: MachineRoster
    let departures: Departures
    let networks: HostNetworks
    let launcher: any VMLauncher
    let clock: any NodeClock
    let replication = ReplicationSender()
    let siteMoves = SiteMoveJobs()
    let sites = SiteContacts()
    let certificateWarning = CertificateWarning()
    let replicaTable = ReplicaTable()
    let readiness = ReadinessMonitor()
    let heartbeat: HeartbeatProcess
}

/// A part of the node that looks after machines, or uses what they share.
protocol MachinePart: NodeComponent {
    nonisolated var tools: MachineTools { get }
}

extension MachinePart {
    nonisolated var environment: NodeEnvironment { tools.environment }
    nonisolated var storage: StorageAccess { tools.storage }
    nonisolated var host: HostCapabilities { tools.host }
    nonisolated var clock: any NodeClock { tools.clock }
    nonisolated var roster: MachineRoster { tools.roster }
    /// With what a machine's memory is sent and received here.
    nonisolated func streams(of machine: LocalMachine) -> MemoryStreams {
        MemoryStreams(identityFolder: configuration.directories.identity + "/qemu", user: machine.process.user)
    }
    nonisolated var allocator: VolumeAllocator { VolumeAllocator(environment: environment, storage: storage) }
    nonisolated var replicas: ReplicaStorage { ReplicaStorage(tools: tools) }
    nonisolated var catalog: BackupCatalog { BackupCatalog(environment: environment) }
}
