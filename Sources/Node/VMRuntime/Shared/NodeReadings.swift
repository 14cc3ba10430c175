import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import MigrationRules
import NodeClient
import NodeContext
import NodeHost
import NodeStorage
import QEMU
import Synchronization

/// What this host's memory is promised to. A guest gets its memory from the kernel when it first touches it, hours after it was started, so what is free
/// now says little about what will be.
package struct HostMemory {
    /// MiB, as all of these.
    var total: Int
    /// What the machines that run here were promised, with what QEMU itself needs.
    var promised: Int
    /// What a new machine can have.
    package var available: Int

    /// Kept for the host itself: the kernel's caches, the services, a backup.
    static func reserve(of total: Int) -> Int { min(max(total / 32, 256), 4_096) }
}

/// What nodes have for machines.
extension MachinePart {
    package nonisolated func memory() async throws(APIError) -> HostMemory {
        let percent = await registry.state?.memoryPercent ?? MemoryPromise.usual
        let host: (total: Int, available: Int)
        do { host = try HostFacts.memoryMiB() } catch { throw translate(error, while: "Reading the host's memory") }
        var (promised, untouched) = (0, 0)
        for case let running? in await roster.askActive({ await $0.promise }).values {
            promised += running.mebibytes
            untouched += max(running.mebibytes - Int((running.process.flatMap(HostFacts.residentBytes) ?? 0) >> 20), 0)
        }
        let extra = host.total * (percent - MemoryPromise.usual) / 100
        let available = host.available - untouched - HostMemory.reserve(of: host.total) + extra
        return HostMemory(total: host.total, promised: promised, available: max(available, 0))
    }

    package nonisolated func ownFacts() async throws(APIError) -> NodeFacts {
        do {
            let memory = try await memory()
            let missing = HostFacts.missingPackages()
            let disks = await storage.visibleDisks()
            let allBridges = HostFacts.bridges()
            let bridges = allBridges.filter { !NetworkPlan.isOwn($0) }
            let delays = Dictionary(uniqueKeysWithValues: bridges.map { ($0, HostFacts.portDelaySeconds(of: $0)) }).compactMapValues(\.self)
            let unlinked = bridges.filter(HostFacts.hasLostUplink)
            let hypervisor = host.hypervisor.status
            let qemu = hypervisor.facts
            var facts = NodeFacts(
                node: node, apusVersion: ApusVersion.current, qemuVersion: qemu.version, acceleration: qemu.acceleration,
                accelerationEvidence: qemu.evidence, machineTypes: qemu.machineTypes, cpuModels: qemu.cpuModels,
                memoryTotalMiB: memory.total, memoryAvailableMiB: memory.available, bridges: bridges, disks: disks,
                machinesRunning: await roster.askActive { await $0.local != nil }.values.count { $0 },
                acceptsPostCopy: HostFacts.acceptsPostCopy(), bridgeDelays: delays.isEmpty ? nil : delays,
                unlinkedBridges: unlinked.isEmpty ? nil : unlinked, isCompared: gate.mayStart,
                layouts: HardwareLayout.allCases.map(\.rawValue), cpuFeatures: qemu.cpuFeatures, cpuVendor: host.cpu.vendor,
                missingPackages: missing, memoryPromisedMiB: memory.promised)
            facts.accelerationProblem = hypervisor.problem
            facts.accelerations = hypervisor.isKVMWorking ? [.kvm, .tcg] : hypervisor.problem == nil ? [.tcg] : []
            facts.cpuAddressBits = host.cpu.addressBits
            facts.vhostNetProblem = hypervisor.isKVMWorking ? hypervisor.vhostNet.problem : nil
            facts.networks = await tools.networks.reach()
            facts.bridgeFaults = tools.networks.bridges.faults(of: allBridges)
            for (name, reach) in facts.networks ?? [:] where reach.bridge.flatMap({ facts.bridgeFaults?[$0] })?.isOutage == true {
                facts.networks?[name]?.isUnlinked = true
            }
            facts.certificateWarning = tools.certificateWarning.text.withLock { $0 }
            facts.condition = await environment.condition.current(with: facts)
            return facts
        } catch { throw translate(error, while: "Reading the status of \(node)") }
    }

    nonisolated func nodeStatuses() async throws(APIError) -> [NodeStatus] {
        let replies = await peers.askAll { (peer) async throws(APIError) in try await peer.facts() }
        let ours = try await ownFacts()
        let state = await registry.state
        return peers.nodes.map { address in
            var (facts, problem): (NodeFacts?, String?) = (ours, nil)
            if address.name != node {
                switch replies[address.name] {
                case .success(let theirs): facts = theirs
                case .failure(let error): (facts, problem) = (nil, error.message)
                case nil: (facts, problem) = (nil, "The node was not queried.")
                }
            }
            var status = NodeStatus(
                name: address.name, address: address.cluster, facts: facts, problem: problem,
                isCoordinator: address.name == peers.coordinator)
            status.state = address.name == node && gate.isIsolated ? .isolated : state?.node(named: address.name)?.state
            return status
        }
    }

    /// What the nodes have that the cluster may place machines on.
    package nonisolated func factsOfTakers(in state: ClusterState) async throws(APIError) -> [NodeID: NodeFacts] {
        state.destinations(among: try await factsOfMembers(in: state))
    }

    /// The facts of the nodes that are up and respond.
    package nonisolated func factsOfMembers(in state: ClusterState) async throws(APIError) -> [NodeID: NodeFacts] {
        try await nodeStatuses().reduce(into: [:]) { facts, status in
            if let node = state.node(named: status.name), node.presence == .up { facts[node.id] = status.facts }
        }
    }

    /// Every machine of the cluster, as far as its nodes answer, sorted by name.
    package nonisolated func machineStatuses() async -> [VMStatus] {
        var byName: [VMName: VMStatus] = [:]
        for status in await ownStatuses() { byName[status.machine.name] = status }
        for status in await peers.answers(to: { (peer) async throws(APIError) in try await peer.ownMachines() }).values.joined() {
            // While a machine moves both ends know it, and one that has just come back still counts it among its own: the owner's word counts.
            let known = byName[status.machine.name]
            guard known == nil || known?.state == .incoming || known?.owner == nil && status.owner != nil else { continue }
            byName[status.machine.name] = status
        }
        let state = await registry.state
        // The configuration knows them all, also those of nodes that are down.
        for inLog in state?.machines.values.filter({ byName[$0.name] == nil }) ?? [] {
            let owner = state?.nodes[inLog.owner]
            let absence = owner?.state == .isolated ? "is isolated. VMs keep running on an isolated node" : "is down"
            let why = owner?.presence == .up ? "does not respond or has no record of the VM" : absence
            byName[inLog.name] = VMStatus(
                machine: inLog.machine, state: .unknown, owner: owner?.name, epoch: inLog.epoch,
                note: "\(state?.name(of: inLog.owner) ?? "") owns the VM and \(why).\(inLog.problem.map { " \($0)" } ?? "")")
        }
        for (name, controller) in roster.all where byName[name] == nil {
            var status = await controller.status
            status.state = .unknown
            status.note = "\(status.owner.map { "\($0)" } ?? "The owner node") does not respond."
            byName[name] = status
        }
        return byName.values.map { $0.with(state) }.sorted { $0.machine.name < $1.machine.name }
    }

    /// Those that this node owns or receives.
    package nonisolated func ownStatuses() async -> [VMStatus] {
        let all = await roster.askAll { await $0.isHere ? await $0.status : nil }
        return all.values.compactMap(\.self).sorted { $0.machine.name < $1.machine.name }
    }
}

extension VMStatus {
    /// With what only the configuration knows of it.
    func with(_ state: ClusterState?) -> VMStatus {
        let inLog = state?.machines[machine.name]
        var status = self
        status.uncommittedFailover = inLog?.uncommittedFailover
        if let state { status.replication = inLog?.replication.map { ReplicationSummary($0, in: state) } }
        (status.policy, status.planned) = (inLog?.policy, inLog?.planned)
        (status.savedAt, status.isPausedByUser) = (inLog?.savedState?.savedAt.date, inLog?.isPaused)
        status.policyRevision = state?.revision(of: .policy(vm: machine.name))
        status.ownerState = inLog.flatMap { state?.nodes[$0.owner]?.state }.flatMap { [.isolated, .down].contains($0) ? $0 : nil }
        if let start = inLog?.pendingStart, processID == nil {
            status.failoverSource = start.isFailover ? state?.nodes[start.source]?.name : nil
            if let problem = start.problem, status.ownerState == nil {
                status.note = "No node can start the VM. The cluster keeps trying. \(problem)"
            }
        }
        status.namedAt = inLog?.naming?.time.date
        if processID == nil { status.generationID = inLog?.generationIDAtStart }
        status.backedUpAt = inLog?.backups?.values.compactMap(\.madeAt).max()?.date
        return status
    }
}
