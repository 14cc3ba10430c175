import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeContext
import NodeStorage
import SharedDisks
import VMMigration

@testable import Membership
@testable import NodeHost
@testable import QEMU
@testable import VMRuntime

/// What the VM controllers of n1 reach: the log, the ownership record on the shared disk, and QEMU.
actor MemoryNode: MachineRegistry, VMLauncher {
    private let log: MemoryLog
    /// The open epoch; nil while the node has no quorum.
    private var epoch: UInt64? = 1
    /// The record on the shared disk, if it differs from the log.
    private var diskRecord: OwnershipRecord?
    private var duringLaunch: @Sendable () async throws -> Void = {}
    private var afterLaunch: @Sendable () async -> Void = {}
    /// Every QEMU that was started, oldest first.
    private(set) var launched: [MemoryQEMU] = []
    private(set) var cleanUpCount = 0

    init(log: MemoryLog) { self.log = log }

    func setEpoch(_ epoch: UInt64?) { self.epoch = epoch }
    func setDiskRecord(_ record: OwnershipRecord?) { diskRecord = record }
    func setDuringLaunch(_ body: @escaping @Sendable () async throws -> Void) { duringLaunch = body }
    /// Runs `body` when the process exists, and before the controller has connected to it.
    func setAfterLaunch(_ body: @escaping @Sendable () async -> Void) { afterLaunch = body }

    /// The tools of a new node service, with its files in `directory`.
    nonisolated func tools(in directory: String, clock: TestClock) throws -> MachineTools {
        var directories = NodeDirectories()
        (directories.state, directories.runtime) = (directory + "/state", directory + "/run")
        let configuration = NodeConfiguration(cluster: "office", node: n1.name, nodes: [], san: nil, directories: directories)
        let user = MachineUser(name: "qemu", userID: 65_534, groupID: 65_534, groups: [])
        let cpu = HostCPU(cpuinfo: "")
        let facts = QEMUFacts(
            version: "7.2.0", acceleration: .tcg, evidence: "", machineTypes: ["pc-q35-7.2"], cpuModels: ["Nehalem"], cpuFeatures: [],
            deprecatedMachineTypes: [], kernelNetworkFeatures: [])
        let hypervisor = Hypervisor(
            Hypervisor.Host(acceleration: .tcg, allowsVhostNet: false, cpu: cpu, user: user, cache: directory + "/facts"),
            status: Hypervisor.Status(facts: facts))
        return MachineTools(
            environment: NodeEnvironment(
                configuration: configuration, registry: self, peers: try Peers(configuration: configuration), logger: silentLogger),
            storage: StorageAccess(configuration: nil, node: n1.name, authority: .configuration, dataPath: nil, logger: silentLogger),
            host: HostCapabilities(machineUser: user, users: MachineUsers(like: user, in: .standard), hypervisor: hypervisor, cpu: cpu),
            store: try MachineStore(stateFolder: directories.state), roster: MachineRoster(),
            departures: Departures(configuration: configuration, logger: silentLogger),
            networks: HostNetworks(configuration: configuration, registry: self, logger: silentLogger), launcher: self, clock: clock,
            heartbeat: HeartbeatProcess(runtime: directories.runtime, usesKernelDisks: false, logger: silentLogger))
    }

    // MARK: QEMU

    func start(_ launch: Launch, origins: @Sendable (MachineUser) async throws -> [String: String]) async throws -> MachineProcess {
        try await duringLaunch()
        let qemu = try await MemoryQEMU(machine: launch.machine.definition.id, in: launch.folder)
        launched.append(qemu)
        await afterLaunch()
        return qemu.process
    }

    func applyScope(to process: MachineProcess, of machine: VirtualMachine) {}
    func filterSenders(of machine: VirtualMachine) {}
    func cleanUp(after machine: VirtualMachine, in folder: MachineFolder) { cleanUpCount += 1 }

    // MARK: Log and ownership

    nonisolated var needsQuorum: Bool { true }
    nonisolated var nodeID: NodeID? { n1.id }
    nonisolated func requireCluster() {}

    var view: ClusterMember.View? {
        get async {
            var view = ClusterMember.View()
            view.state = await log.state
            (view.standing.isRingDecided, view.standing.hasQuorum) = (true, epoch != nil)
            if let epoch { view.standing.log.phase = .open(epoch: epoch, leader: n1.id, behind: false) }
            return view
        }
    }

    func order(_ command: ClusterCommand) async -> OrderOutcome { epoch == nil ? .notTaken("No quorum.") : await log.submit(command) }

    func want(_ desired: DesiredState, of machine: VMName, requestedBy: String?) async throws {
        guard await log.state.machines[machine]?.desired != desired else { return }
        try await log.commit(desired == .running ? .startMachine(machine: machine) : .stopMachine(machine: machine))
    }

    func read(_ machine: VirtualMachine) async throws -> OwnershipRecord {
        let state = await log.state
        guard epoch != nil, let inLog = state.machines[machine.name], let owner = state.nodes[inLog.owner] else {
            throw APIError(.unreachable, "The owner of \(machine.name) is not known.")
        }
        return OwnershipRecord(vmID: machine.definition.id, owner: owner.name, epoch: inLog.epoch)
    }

    func findRecord(of machine: VirtualMachine) async throws -> OwnershipRecord? {
        if let diskRecord { diskRecord } else { try await read(machine) }
    }

    // MARK: Migration, creation and deletion, which only the lab tests cover

    private let unsupported = APIError(.failed, "MemoryNode does not support this operation.")

    func readToLeave(_ machine: VirtualMachine) throws -> OwnershipRecord { throw unsupported }
    func read(_ machine: VirtualMachine, orderedUnder epoch: UInt64) throws -> OwnershipRecord { throw unsupported }
    func read(_ machine: VirtualMachine, keptUnder epoch: UInt64?) -> OwnershipRecord? { nil }
    func handOver(_ machine: VirtualMachine, to successor: OwnershipRecord) -> OwnershipWrite { .notWritten(unsupported.message) }
    func outrank(_ current: OwnershipRecord, with record: OwnershipRecord, of machine: VirtualMachine) throws -> OwnershipRecord {
        throw unsupported
    }
    func resolve(_ machine: VirtualMachine) throws -> OwnershipRecord { throw unsupported }
    func settle(_ command: ClusterCommand, requestedBy: String?, isDone: @Sendable (ClusterState) -> Bool) throws { throw unsupported }
    func takeIntoUse(_ disk: SharedDiskStatus, requestedBy: String) throws { throw unsupported }
    func use(of disk: DiskID, besides machine: UUID) throws -> VolumeUse? { throw unsupported }
    func add(_ machine: VirtualMachine, _ record: OwnershipRecord) throws { throw unsupported }
    func complete(_ machine: VirtualMachine, requestedBy: String) throws { throw unsupported }
    func retire(_ machine: VirtualMachine, requestedBy: String) throws { throw unsupported }
    func remove(_ machine: VirtualMachine, requestedBy: String) throws { throw unsupported }
}
