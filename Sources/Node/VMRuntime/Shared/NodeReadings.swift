import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeClient
import NodeContext
import NodeHost
import NodeStorage
import Synchronization
import VMFaultTolerance

/// What nodes have for machines.
extension MachinePart {
    package nonisolated func memory() async throws(APIError) -> HostMemory {
        let percent = await registry.state?.memoryPercent ?? MemoryPromise.usual
        let claims = tools.memoryManager.claims
        var commitments = await roster.askActive { await $0.promise }.values.compactMap(\.self)
        if let standbys = tools.standbys { commitments += standbys.commitments(in: await registry.state) }
        var memory: HostMemory
        do { memory = try HostMemory(commitments: commitments, percent: percent, limit: configuration.vmMemory?.mebibytes) } catch {
            throw translate(error, while: "Reading the host's memory")
        }
        if !claims.isEmpty { memory.reclaimable = MemoryAllocation(of: claims, spareMiB: memory.spare).reclaimableMiB }
        return memory
    }

    package nonisolated func ownFacts() async throws(APIError) -> NodeFacts {
        let memory = try await memory()
        let running = await roster.askActive { await $0.local != nil }.values.count { $0 }
        var facts = await host.facts(
            of: node, memory: memory, disks: storage.visibleDisks(), machinesRunning: running, networks: tools.networks)
        facts.isCompared = gate.mayStart
        facts.certificateWarning = tools.certificateWarning.text.withLock { $0 }
        let devices = tools.devices.assignments
        facts.freeDevices = devices.freeCounts
        facts.condition = await environment.condition.current(with: facts)
        facts.condition?.deviceFaults = devices.faults
        facts.condition?.memoryFaults = tools.memoryManager.faults
        facts.condition?.standbyGenerations = tools.standbys?.generations
        return facts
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
            status.ageSeconds = facts == nil ? peers.silentSeconds(of: address.name) : nil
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
    ///
    /// It reads this node first. A VM that has just left it then has at least that state on its destination.
    package nonisolated func machineStatuses() async -> [VMStatus] {
        let ours = await ownStatuses()
        let theirs = await peers.answers { (peer) async throws(APIError) in try await peer.ownMachines() }
        return await merge(ours, Array(theirs.values.joined()), only: nil)
    }

    /// One element of ``machineStatuses()``. Its cost does not depend on the number of VMs.
    package nonisolated func machineStatus(of name: VMName) async -> VMStatus? {
        let ours = await ownStatus(of: name)
        let theirs = await peers.answers { (peer) async throws(APIError) in try await peer.ownMachine(name) }
        return await merge([ours].compactMap(\.self), theirs.values.compactMap(\.self), only: name).first
    }

    /// The VMs in this node's copy of the configuration. It can lag, so the log repeats the checks of names and addresses.
    package nonisolated var configuredMachines: [VirtualMachine] {
        get async { await registry.state?.machines.values.map(\.machine) ?? [] }
    }

    private nonisolated func merge(_ ours: [VMStatus], _ theirs: [VMStatus], only name: VMName?) async -> [VMStatus] {
        func selected<Value>(_ all: [VMName: Value]) -> [VMName: Value] { name.map { name in all[name].map { [name: $0] } ?? [:] } ?? all }
        var byName: [VMName: VMStatus] = [:]
        for status in ours { byName[status.machine.name] = status }
        for status in theirs {
            // While a machine moves both ends know it, and one that has just come back still counts it among its own: the owner's word counts.
            let known = byName[status.machine.name]
            guard known == nil || known?.state == .incoming || known?.owner == nil && status.owner != nil else { continue }
            byName[status.machine.name] = status
        }
        let state = await registry.state
        // The configuration knows them all, also those of nodes that are down.
        for inLog in selected(state?.machines ?? [:]).values where byName[inLog.name] == nil {
            let owner = state?.nodes[inLog.owner]
            let absence = owner?.state == .isolated ? "is isolated. VMs keep running on an isolated node" : "is down"
            let why = owner?.presence == .up ? "does not respond or has no record of the VM" : absence
            byName[inLog.name] = VMStatus(
                machine: inLog.machine, state: .unknown, owner: owner?.name, epoch: inLog.epoch,
                note: "\(state?.name(of: inLog.owner) ?? "") owns the VM and \(why).\(inLog.problem.map { " \($0)" } ?? "")")
        }
        for (name, controller) in selected(roster.all) where byName[name] == nil {
            var status = await controller.status
            status.state = .unknown
            status.note = "\(status.owner.map { "\($0)" } ?? "The owner node") does not respond."
            byName[name] = status
        }
        return byName.values.map { status in
            var status = status.with(state)
            if status.state == .unknown { status.ageSeconds = status.owner.flatMap(peers.silentSeconds) }
            return status
        }.sorted { $0.machine.name < $1.machine.name }
    }

    /// The status of a VM if this node owns or receives it.
    nonisolated func ownStatus(of name: VMName) async -> VMStatus? {
        guard let controller = roster[name], await controller.isHere else { return nil }
        return await controller.status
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
        status.startupMemoryMiB = inLog?.startDefinition.hasDynamicMemory == true ? inLog?.startupMiB : nil
        (status.savedAt, status.isPausedByUser) = (inLog?.savedState?.savedAt.date, inLog?.isPaused)
        status.policyRevision = state?.revision(of: .policy(vm: machine.name))
        status.ownerState = inLog.flatMap { state?.nodes[$0.owner]?.state }.flatMap { [.isolated, .down].contains($0) ? $0 : nil }
        if let start = inLog?.pendingStart, processID == nil {
            status.failoverSource = start.isFailover ? state?.nodes[start.source]?.name : nil
            if let problem = start.problem, status.ownerState == nil {
                status.note = "No node can start the VM. The cluster keeps trying. \(problem)"
            }
        }
        status.space = machine.space()
        status.startedAt = processID == nil ? nil : inLog?.startedAt?.date
        status.namedAt = inLog?.naming?.time.date
        if processID == nil { status.generationID = inLog?.generationIDAtStart }
        status.backedUpAt = inLog?.backups?.values.compactMap(\.madeAt).max()?.date
        return status
    }
}
