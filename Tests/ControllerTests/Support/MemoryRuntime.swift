import ClusterAPI
import ClusterModel
import Foundation
import NodeStorage
import SharedDisks
import VMMigration
import VMProcess
import VMReplication

@testable import NodeClient
@testable import NodeContext
@testable import NodeHost
@testable import QEMU
@testable import VMRuntime

/// The log and the launcher of a node without a host. The extension has the parts that all tests share.
protocol MemoryRuntime: MachineRegistry, VMLauncher {
    /// Whether no write of this host can still reach the extents.
    func quiesce(_ extents: [Extent]) async -> Bool
}

extension MemoryRuntime {
    /// The tools of a new node service, with its files in `directory`.
    ///
    /// - Parameter connections: The nodes that the service can call, including itself.
    func tools(
        of node: TestNode = n1, in directory: String, clock: any NodeClock, sites: SiteState = SiteState(),
        connections: [NodeName: any EndpointCaller] = [:]
    ) throws -> MachineTools {
        var directories = NodeDirectories()
        (directories.state, directories.runtime) = (directory + "/state", directory + "/run")
        var configuration = NodeSettings(node: node.name, addresses: LocalAddresses(cluster: "127.0.0.1", migration: "127.0.0.1"), san: nil)
        (configuration.directories, configuration.outgoingMigrations, configuration.incomingMigrations) = (directories, 2, 2)
        let nodes = connections.keys.sorted().map { NodeAddress(name: $0, cluster: "127.0.0.1", migration: "127.0.0.1") }
        let peers = try Peers(node: node.name, cluster: "office", nodes: nodes) { (peer, _) throws(APIError) in
            guard let connection = connections[peer] else { throw unsupported }
            return NodeClient(caller: connection)
        }
        let user = MachineUser(name: "qemu", userID: 65_534, groupID: 65_534, groups: [])
        let cpu = HostCPU(cpuinfo: "")
        let facts = QEMUFacts(
            version: "7.2.0", acceleration: .tcg, evidence: "", machineTypes: ["pc-q35-7.2"], cpuModels: ["Nehalem"], cpuFeatures: [],
            deprecatedMachineTypes: [], kernelNetworkFeatures: [])
        let hypervisor = Hypervisor(
            Hypervisor.Host(acceleration: .tcg, allowsVhostNet: false, cpu: cpu, user: user, cache: directory + "/facts"),
            status: Hypervisor.Status(facts: facts))
        let environment = NodeEnvironment(configuration: configuration, registry: self, peers: peers, logger: silentLogger)
        let host = HostCapabilities(machineUser: user, users: MachineUsers(like: user, in: .standard), hypervisor: hypervisor, cpu: cpu)
        return MachineTools(
            environment: environment, storage: try .absent(on: configuration, host: host), host: host,
            store: try MachineStore(stateFolder: directories.state, runtimeFolder: directories.runtime), roster: MachineRoster(),
            departures: Departures(configuration: configuration, jobs: environment.jobs, logger: silentLogger),
            networks: HostNetworks(configuration: configuration, registry: self, logger: silentLogger),
            devices: HostDevices(binder: VFIOBinder(root: directory, records: directories.runtime + "/vfio"), logger: silentLogger),
            launcher: self, clock: clock,
            heartbeat: HeartbeatProcess(runtime: directories.runtime, usesKernelDisks: false, logger: silentLogger), secondSite: sites,
            writeBarrier: { await self.quiesce($0) }, probeVolume: { _, _ in })
    }

    func requireCluster() {}
    func applyScope(to process: MachineProcess, of machine: VirtualMachine) {}
    func limitMemory(of process: MachineProcess, running definition: VMDefinition, to limits: MemoryLimits?) {}
    func filterSenders(of machine: VirtualMachine, hasNewTaps: Bool) {}
    func loadFirewall(of machine: VirtualMachine, newAdapters: [String]) {}

    // MARK: Migration, creation and deletion, which most tests do not need

    func readToLeave(_ machine: VirtualMachine) throws -> OwnershipRecord { throw unsupported }
    func read(_ machine: VirtualMachine, orderedUnder epoch: UInt64) throws -> OwnershipRecord { throw unsupported }
    func handOver(_ machine: VirtualMachine, to successor: OwnershipRecord) -> OwnershipWrite { .notWritten(unsupported.message) }
    func outrank(_ current: OwnershipRecord, with record: OwnershipRecord, of machine: VirtualMachine) throws -> OwnershipRecord {
        throw unsupported
    }
    func settle(_ command: ClusterCommand, requestedBy: String?, isDone: @Sendable (ClusterState) -> Bool) throws { throw unsupported }
    func takeIntoUse(_ disk: SharedDiskStatus, requestedBy: String) throws { throw unsupported }
    func use(of disk: DiskID, besides machine: UUID) throws -> VolumeUse { throw unsupported }
    func add(_ machine: VirtualMachine, _ record: OwnershipRecord, requiresUniqueIPAddresses: Bool) throws { throw unsupported }
    func complete(_ machine: VirtualMachine, requestedBy: String) throws { throw unsupported }
    func retire(_ machine: VirtualMachine, requestedBy: String) throws { throw unsupported }
    func remove(_ machine: VirtualMachine, requestedBy: String) throws { throw unsupported }
}

let unsupported = APIError(.failed, "The in-memory node does not support this operation.")
