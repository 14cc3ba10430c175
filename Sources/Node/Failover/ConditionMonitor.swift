import ClusterModel
import ClusterRules
import Logging
import Membership
import NodeContext
import NodeHost
import NodeStorage

/// Determines the ``NodeCondition`` in the facts of this node.
///
/// A failover waits for these facts, so the monitor does not wait for the SAN or for another node.
package actor ConditionMonitor {
    private let environment: NodeEnvironment
    private let context: ClusterContext
    private let probe: VolumeProbe
    private let writes: WriteProbe
    private let osds: OSDProbe
    private let host: HostProbe
    private let restoreSources: RestoreSourceProbe
    private let fenceDevices: FenceDeviceProbe
    private var machines: [VMName: ClusterMachine] = [:]
    private var ruleSets: [RuleSetName: FirewallRuleSet]?
    private var targets = ProbeTargets(of: [])

    package init(
        environment: NodeEnvironment, context: ClusterContext, storage: StorageAccess, volumes: VolumeAccess, host: HostCapabilities
    ) {
        (self.environment, self.context) = (environment, context)
        probe = VolumeProbe(context: context, storage: storage, access: volumes)
        writes = WriteProbe(context: context, storage: storage, access: volumes)
        osds = OSDProbe(context: context, logger: environment.logger)
        self.host = HostProbe(host: host, runtime: environment.configuration.directories.runtime)
        restoreSources = RestoreSourceProbe(environment: environment)
        fenceDevices = FenceDeviceProbe(environment: environment)
    }

    /// Runs until it is canceled.
    package func run() async {
        environment.condition.attach { await self.condition(with: $0) }
        await withDiscardingTaskGroup { group in
            group.addTask { await self.probe.run() }
            group.addTask { await self.writes.run() }
            group.addTask { await self.osds.run() }
            group.addTask { await self.host.run() }
            group.addTask { await self.restoreSources.run() }
            group.addTask { await self.fenceDevices.run() }
            group.addTask { await BackendMonitor(environment: self.environment, context: self.context).run() }
        }
        environment.condition.attach(nil)
    }

    private func condition(with facts: NodeFacts) async -> NodeCondition? {
        guard let view = await context.engine.view else { return nil }
        let (state, standing) = (view.state, view.standing)
        // Dictionaries that share their storage compare in constant time.
        if state.ruleSets != ruleSets || state.machines != machines && ProbeTargets.mayDiffer(between: machines, and: state.machines) {
            self.targets = ProbeTargets(of: state.machines.values, ruleSets: state.ruleSets ?? [:])
        }
        (machines, ruleSets) = (state.machines, state.ruleSets)
        let targets = targets
        let storage = await probe.condition(of: state.volumes, connected: facts.disks)
        var condition = NodeCondition()
        condition.volumes = storage.volumes
        let backends = environment.backendHealth.conditions
        let writeFaults = await writes.faults(of: storage.volumes)
        for (index, volume) in storage.volumes.enumerated() {
            condition.volumes[index].backend = backends[volume.disk]
            condition.volumes[index].writeFault = writeFaults[volume.disk]
            guard let image = state.backends?[volume.disk]?.rbd else { continue }
            condition.volumes[index].osdFault = await osds.fault(of: image, label: volume.label)
        }
        condition.hasWitnessAccess = Self.witnessAccess(standing, state)
        condition.systemDiskProblem = HostFacts.systemDiskProblem(at: environment.configuration.directories.state)
        condition.storesConfiguration = standing.log.storageFailure == nil
        condition.missingFiles = await host.missingFiles(among: targets.files)
        condition.facilityFaults = await host.faults(of: targets.facilities)
        condition.repositoryFaults = await restoreSources.faults(of: targets.repositories)
        condition.shareFaults = environment.shareFaults.current
        condition.firewallFaults = environment.firewallFaults.current
        condition.fenceDevices = fenceDevices.results(
            in: state, isCurrent: standing.isCurrent, hasReservations: !storage.volumes.contains { $0.access == .unreserved })
        let bridges = targets.bridges.intersection(facts.bridges).union((facts.networks ?? [:]).values.compactMap(\.bridge))
        let uplinks = bridges.sorted().flatMap { Self.uplinks(of: $0, fault: facts.bridgeFaults?[$0]) }
        condition.links = Self.clusterLinks(standing, state) + storage.paths + uplinks
        return condition
    }

    /// An uplink counts as down while its bridge cannot use it.
    private static func uplinks(of bridge: String, fault: BridgeFault?) -> [LinkCondition] {
        guard let fault else { return HostFacts.uplinks(of: bridge) }
        let names = fault.uplink.map { [$0] } ?? HostFacts.uplinks(of: bridge).map(\.name)
        return names.map { LinkCondition(.uplink, name: $0, target: bridge, isUp: false) }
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
