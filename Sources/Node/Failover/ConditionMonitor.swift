import ClusterModel
import ClusterRules
import Executors
import FenceAgents
import Foundation
import Logging
import Membership
import NodeContext
import NodeHost
import NodeStorage

/// Determines the ``NodeCondition`` in the facts of this node.
///
/// A failover waits for these facts, so the monitor does not wait for the SAN or for another node.
package actor ConditionMonitor {
    /// What the VMs of the cluster need from a host.
    private struct Needs {
        var machines: [VMName: ClusterMachine] = [:]
        var files: Set<String> = []
        var bridges: Set<String> = []
    }
    private struct FileCheck {
        var files: Set<String>
        var missing: Task<[String], Never>
        var deadline = ContinuousClock.now + .milliseconds(200)
    }

    /// A BMC can lock out a client that signs in too often.
    private static let fenceTestInterval = Duration.seconds(600)

    private let environment: NodeEnvironment
    private let context: ClusterContext
    private let probe: VolumeProbe
    private var needs = Needs()
    private var fileCheck: FileCheck?
    /// The fence devices that are the only way to fence their nodes.
    private let essentialDevices = Inbox<[FenceDevice]>(keepsLast: true)

    package init(environment: NodeEnvironment, context: ClusterContext, storage: StorageAccess, volumes: VolumeAccess) {
        (self.environment, self.context) = (environment, context)
        probe = VolumeProbe(context: context, storage: storage, access: volumes)
    }

    /// Runs until it is canceled.
    package func run() async {
        environment.condition.attach { await self.condition(with: $0) }
        await withDiscardingTaskGroup { group in
            group.addTask { await self.probe.run() }
            group.addTask { await BackendMonitor(environment: self.environment, context: self.context).run() }
            for await devices in essentialDevices { for device in devices { await testIfDue(device) } }
        }
        environment.condition.attach(nil)
    }

    private func testIfDue(_ device: FenceDevice) async {
        guard !Task.isCancelled, environment.condition.testResult(of: device, within: Self.fenceTestInterval) == nil else { return }
        do {
            _ = try await FenceAgent(device.agent).power(at: device)
            environment.condition.recordTest(of: device, succeeded: true)
        } catch {
            environment.logger.warning("cannot query a fence device", metadata: ["agent": "\(device.agent)", "reason": "\(error)"])
            environment.condition.recordTest(of: device, succeeded: false)
        }
    }

    private func condition(with facts: NodeFacts) async -> NodeCondition? {
        guard let view = await context.engine.view else { return nil }
        let (state, standing) = (view.state, view.standing)
        updateNeeds(state.machines)
        let storage = await probe.condition(of: state.volumes, connected: facts.disks)
        var condition = NodeCondition()
        condition.volumes = storage.volumes
        let backends = environment.backendHealth.conditions
        for (index, volume) in storage.volumes.enumerated() { condition.volumes[index].backend = backends[volume.disk] }
        condition.hasWitnessAccess = Self.witnessAccess(standing, state)
        condition.systemDiskProblem = HostFacts.systemDiskProblem(at: environment.configuration.directories.state)
        condition.storesConfiguration = standing.log.storageFailure == nil
        condition.missingFiles = await missingFiles()
        for node in state.nodes.values where node.name != facts.node {
            guard let device = node.fenceDevice else { continue }
            condition.fenceDevices[node.name.rawValue] =
                FenceAgent(device.agent).isInstalled
                ? environment.condition.testResult(of: device, within: Self.fenceTestInterval * 2) : false
        }
        if storage.volumes.contains(where: { $0.access == .unreserved }) {
            essentialDevices.put(state.nodes.values.filter { $0.name != facts.node && $0.watchdogSeconds == nil }.compactMap(\.fenceDevice))
        }
        let bridges = needs.bridges.intersection(facts.bridges).union((facts.networks ?? [:]).values.compactMap(\.bridge))
        condition.links = Self.clusterLinks(standing, state) + storage.paths + bridges.sorted().flatMap(HostFacts.uplinks)
        return condition
    }

    private func updateNeeds(_ machines: [VMName: ClusterMachine]) {
        if machines != needs.machines {
            let definitions = machines.values.flatMap { [$0.machine.definition, $0.planned].compactMap(\.self) }
            needs.files = Set(definitions.flatMap(\.bootFiles))
            needs.bridges = Set(definitions.flatMap(\.interfaces).map(\.bridge))
        }
        // Dictionaries that share their storage compare in constant time.
        needs.machines = machines
    }

    /// A kernel can be on a network share that hangs, so only one check runs at a time, and its result is unknown while it is late.
    private func missingFiles() async -> [String]? {
        let files = needs.files
        guard !files.isEmpty else { return [] }
        let check = fileCheck ?? FileCheck(files: files, missing: Task { await self.findMissing(files) })
        fileCheck = check
        guard check.files == files, ContinuousClock.now < check.deadline else { return nil }
        return await check.missing.value(until: check.deadline)
    }

    private func findMissing(_ files: Set<String>) async -> [String] {
        defer { fileCheck = nil }
        return await withCheckedContinuation { continuation in
            DispatchQueue.global().async { continuation.resume(returning: files.filter { access($0, R_OK) != 0 }.sorted()) }
        }
    }

    private static func witnessAccess(_ standing: MembershipStanding, _ state: ClusterState) -> Bool? {
        guard state.witness.witness != .none, state.witness.condition != .maintenance else { return nil }
        guard standing.witnessProblem == nil else { return false }
        // A witness without the current log cannot replace a node.
        return standing.witnessHolder == nil || standing.log.lacksWitness ? nil : true
    }

    private static func clusterLinks(_ standing: MembershipStanding, _ state: ClusterState) -> [LinkCondition] {
        standing.brokenLinks.sorted { ($0.link, $0.node) < ($1.link, $1.node) }.map { broken in
            let name = broken.isOnMigrationNetwork ? "migration network" : "\(broken.link == 0 ? "first" : "second") cluster network"
            return LinkCondition(.cluster, name: name, target: state.name(of: broken.node), isUp: false)
        }
    }
}
