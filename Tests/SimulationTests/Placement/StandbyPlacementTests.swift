import ClusterModel
import ClusterRules
import Simulation
import Testing

@Suite("Standbys in a large cluster")
struct StandbyPlacementTests {
    private let now = WallTime(milliseconds: 0)

    @Test("With 64 nodes and 8,000 VMs, no standby exceeds its node, and the forecast names the VMs that the failover continues")
    func large() throws {
        let cluster = GeneratedCluster(nodes: 64, machines: 8_000, seed: 1)
        var state = cluster.state
        var facts = cluster.facts
        for id in state.nodes.keys {
            facts[id]?.qemuVersion = "11.1.4"
            facts[id]?.condition?.volumes = [VolumeCondition(disk: DiskID("naa.1"), label: "data", access: .registered)]
            facts[id]?.condition?.standbyGenerations = [:]
        }
        let initial = facts
        let failed = try #require(state.nodes.keys.min())
        let names = state.machines.values.filter { $0.owner == failed && $0.desired == .running && $0.policy == nil }.map(\.name).sorted()
            .prefix(40)
        try #require(names.count == 40)
        func commit(_ command: ClusterCommand) throws {
            state.appliedIndex += 1
            let place = CommandPlace(index: state.appliedIndex, time: now)
            try apply(command, at: place, to: &state)
        }
        for name in names {
            state.machines[name]?.machine.definition.isFaultTolerant = true
            let vm = try #require(state.machines[name])
            guard case .found(let best) = state.standbyDestination(for: vm, on: facts), let node = state.node(named: best.node)?.id else {
                Issue.record("No node can hold the standby of \(name).")
                return
            }
            try commit(.changeCheckpointStandby(machine: name, epoch: 1, change: .assign(node)))
            let generation = state.appliedIndex
            try commit(.changeCheckpointStandby(machine: name, epoch: 1, change: .confirm(generation: generation)))
            let availableMiB = try #require(initial[node]).memoryAvailableMiB - state.standbyMemoryMiB(on: node)
            #expect(availableMiB >= 0)
            facts[node]?.memoryAvailableMiB = availableMiB
            facts[node]?.condition?.standbyGenerations?[name] = generation
        }
        let standbys = state.machines.compactMapValues(\.checkpointStandby)
        #expect(Set(standbys.values.map(\.node)).count > 1)

        let forecast = state.forecast(failureOf: [failed], facts: facts, at: now)
        #expect(forecast.machines.filter { $0.keepsMemory }.map(\.name) == Array(names))
        state.nodes[failed]?.presence = .fenced
        let owners = NewOwners(of: FailoverDuties(in: state, at: now).orphans, in: state, on: state.destinations(among: facts))
        for change in owners.changes.joined() { try commit(.changeOwner(change: change)) }
        for (name, standby) in standbys { #expect(state.machines[name]?.generationToResume(on: standby.node) == standby.generation) }
    }
}
