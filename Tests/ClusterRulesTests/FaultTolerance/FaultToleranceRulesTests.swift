import ClusterModel
import ClusterRules
import Foundation
import Testing

@Suite("The requirements, the placement and the status of fault tolerance")
struct FaultToleranceRulesTests {
    private var cluster: FaultTolerantCluster

    init() throws { cluster = try FaultTolerantCluster() }

    private var recovery: RecoveryStatus? { cluster.report().machines.first?.recovery }

    /// The node of the next standby, or why there is none.
    private func destination() throws -> String {
        switch cluster.state.standbyDestination(for: try cluster.vm, on: cluster.facts) {
        case .found(let best): best.node.rawValue
        case .impossible(let reason): reason
        }
    }

    private func failover() -> OwnerChange? {
        let state = cluster.state
        let owners = NewOwners(
            of: FailoverDuties(in: state, at: cluster.now).orphans, in: state, on: state.destinations(among: cluster.facts))
        return owners.changes.joined().first { $0.machine == cluster.name }
    }

    // MARK: Requirements

    @Test(arguments: [
        ("11.1", true), ("11.1.4", true), ("11.10.0", true), ("12.0.0", true), ("11.0.92", false), ("7.2", false), ("", false),
    ])
    func version(text: String, isSupported: Bool) { #expect(FaultTolerance.supports(qemuVersion: text) == isSupported) }

    @Test("The setting needs two nodes with QEMU 11.1")
    mutating func oldQEMU() throws {
        let machine = try cluster.vm.machine
        cluster.facts[cluster.two]?.qemuVersion = "10.0.13"
        #expect(cluster.state.faultToleranceRefusal(of: machine, nodes: Array(cluster.facts.values)) == nil)
        #expect(try destination() == "node3")
        cluster.facts[cluster.three]?.qemuVersion = "7.2.0"
        let refusal = try #require(cluster.state.faultToleranceRefusal(of: machine, nodes: Array(cluster.facts.values)))
        #expect(refusal.contains("node2 has QEMU 10.0.13") && refusal.contains("node3 has QEMU 7.2.0"))
        #expect(try destination().contains("fault tolerance needs 11.1"))
        #expect(cluster.report().machines.map(\.failover.state) == [.unprotected, .protected])
    }

    @Test("The log rejects a conflict, whichever side is set first")
    mutating func conflicts() throws {
        let manual = MachinePolicy(startsByItself: false)
        #expect(cluster.result(of: .setPolicy(machine: cluster.name, policy: manual)).contains("disables automatic restart"))
        let other = VMName(unchecked: "vm2")
        try cluster.commit(.setPolicy(machine: other, policy: manual))
        var enabled = try #require(cluster.state.machines[other]).machine
        enabled.definition.isFaultTolerant = true
        for command in [ClusterCommand.changeMachine(machine: enabled), .planMachine(machine: other, definition: enabled.definition)] {
            #expect(cluster.result(of: command).contains("disables automatic restart"))
        }
        var disabled = try cluster.vm.machine.definition
        disabled.isFaultTolerant = nil
        try cluster.commit(.planMachine(machine: cluster.name, definition: disabled))
        #expect(cluster.result(of: .setPolicy(machine: cluster.name, policy: manual)) == "accepted")
    }

    @Test("A tag cannot bring in a firewall")
    mutating func firewall() throws {
        let tag = MachineTag(unchecked: "db")
        let set = FirewallRuleSet(name: RuleSetName(unchecked: "base"), tags: [tag])
        let adapter = VMInterface(name: "lan", mac: try #require(MACAddress("52:54:00:00:00:01")), bridge: "br0")
        cluster.state.machines[cluster.name]?.machine.definition.interfaces = [adapter]
        var tagged = try cluster.vm.machine
        tagged.definition.tags = [tag]
        var other = cluster
        try other.commit(.setRuleSet(ruleSet: set))
        #expect(other.result(of: .changeMachine(machine: tagged)).contains("a firewall"))
        try cluster.commit(.changeMachine(machine: tagged))
        #expect(cluster.result(of: .setRuleSet(ruleSet: set)).contains("a firewall"))
    }

    @Test("A restored VM with a conflict can change and run, but gets no standby")
    mutating func restored() throws {
        cluster.state.machines[cluster.name]?.machine.definition.disks[0].isThin = true
        var changed = try cluster.vm.machine
        changed.definition.description = "Restored."
        try cluster.commit(.changeMachine(machine: changed))
        #expect(cluster.result(of: cluster.command(.assign(cluster.two))).contains("thin disk"))
        #expect(recovery?.outcome == .reboots && recovery?.reason?.contains("thin disk") == true)
    }

    @Test("The setting waits for the next start, and is part of the hardware")
    func nextStart() throws {
        let wanted = try cluster.vm.machine.definition
        var current = wanted
        current.isFaultTolerant = nil
        let change = DefinitionChange(from: current, to: wanted, plugs: PluggablePlaces(disks: 0..<8, interfaces: 0..<4))
        #expect(change.now == current && change.later == wanted && current.hardware != wanted.hardware)
        #expect(wanted.hostMemoryMiB == current.hostMemoryMiB + FaultTolerance.bufferMiB)
    }

    @Test("Only a change of metadata keeps the standby")
    mutating func metadata() throws {
        try cluster.protect()
        var vm = try cluster.vm
        var (tagged, larger) = (vm.machine.definition, vm.machine.definition)
        (tagged.tags, tagged.description) = ([MachineTag(unchecked: "db")], "The database.")
        larger.memoryMiB *= 2
        #expect(vm.keepsStandby(whenChangedTo: tagged) && !vm.keepsStandby(whenChangedTo: larger))
        vm.planned = larger
        #expect(!vm.keepsStandby(whenChangedTo: tagged))
    }

    // MARK: Placement

    @Test("A standby needs its full memory and its buffers, without overcommit")
    mutating func memory() throws {
        let neededMiB = try cluster.vm.machine.definition.hostMemoryMiB * 2
        cluster.state.memoryPercent = 200
        for id in [cluster.two, cluster.three] { cluster.facts[id]?.memoryAvailableMiB = neededMiB - 1 }
        #expect(try destination().contains("the standby needs \(neededMiB) MiB"))
        cluster.facts[cluster.two]?.memoryAvailableMiB = neededMiB
        #expect(try destination() == "node2")
        try cluster.protect()
        #expect([cluster.two, cluster.three].map { cluster.state.standbyMemoryMiB(on: $0) } == [neededMiB, 0])
        #expect(cluster.state.standbyWarnings(aboutPausing: cluster.two, facts: cluster.facts).count == 1)
        cluster.facts[cluster.three]?.memoryAvailableMiB = neededMiB
        #expect(cluster.state.standbyWarnings(aboutPausing: cluster.two, facts: cluster.facts) == [])
    }

    @Test("A standby needs the accelerator and the CPU vendor of its source")
    mutating func compatibility() throws {
        for id in [cluster.one, cluster.three] {
            cluster.facts[id]?.acceleration = .kvm
            cluster.facts[id]?.accelerations = [.kvm]
        }
        cluster.facts[cluster.one]?.cpuVendor = "GenuineIntel"
        cluster.facts[cluster.three]?.cpuVendor = "AuthenticAMD"
        let reason = try destination()
        #expect(reason.contains("node2 cannot use kvm") && reason.contains("node3 has AuthenticAMD CPUs"))
    }

    @Test("The node of a failed standby is the last choice")
    mutating func failedNode() throws {
        #expect(try destination() == "node2")
        let generation = try cluster.protect()
        try cluster.commit(cluster.command(.drop(generation: generation, reason: .linkLost)))
        #expect(try destination() == "node3")
        cluster.facts[cluster.three] = nil
        #expect(try destination() == "node2")
    }

    @Test("A failover selects the standby even if its node is full or slow, but not if that node cannot write")
    mutating func failoverPlacement() throws {
        let generation = try cluster.protect()
        try cluster.fenceOwner()
        cluster.facts[cluster.two]?.memoryAvailableMiB = 0
        #expect(failover()?.to == cluster.two && failover()?.standbyGeneration == generation)
        cluster.facts[cluster.two]?.condition?.volumes[0].access = .failed
        #expect(failover()?.to == cluster.three && failover()?.standbyGeneration == nil)
        cluster.facts[cluster.two] = nil
        #expect(failover()?.standbyGeneration == generation)
    }

    // MARK: Protection

    @Test("A VM continues only with a synchronized standby that its node confirms")
    mutating func status() throws {
        #expect(cluster.report().machines.map { $0.recovery?.outcome } == [.reboots, nil])
        #expect(
            cluster.report().problems.contains { $0.kind == .faultTolerance && $0.severity == .warning && $0.machines == [cluster.name] })
        let generation = try cluster.assign()
        #expect(recovery?.outcome == .reboots)
        try cluster.commit(cluster.command(.confirm(generation: generation)))
        #expect(recovery?.outcome == .unknown)
        let name = cluster.name
        cluster.facts[cluster.two]?.condition?.standbyGenerations = [name: generation]
        #expect(recovery == RecoveryStatus(.continues))
        #expect(!cluster.report().problems.contains { $0.kind == .faultTolerance })
        cluster.facts[cluster.two]?.condition?.volumes[0].access = .failed
        #expect(recovery?.outcome == .reboots)
        cluster.facts[cluster.two] = nil
        #expect(recovery?.outcome == .unknown)
    }

    @Test("A VM reboots if its standby fails together with its owner")
    mutating func doubleFailure() throws {
        try cluster.protect()
        // node3 alone must keep quorum.
        cluster.state.votes.nodes = [cluster.three: 1]
        func forecast(_ failed: Set<NodeID>) -> VMForecast? {
            cluster.state.forecast(failureOf: failed, facts: cluster.facts, at: cluster.now).machines.first
        }
        let (single, double) = (forecast([cluster.one]), forecast([cluster.one, cluster.two]))
        #expect(single?.keepsMemory == true)
        #expect(double?.destination?.rawValue == "node3" && double?.keepsMemory == false)
    }
}
