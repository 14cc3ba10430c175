import ClusterModel
import Foundation
import Testing

@Suite("Standbys in the log")
struct StandbyLogTests {
    private var cluster: FaultTolerantCluster

    init() throws { cluster = try FaultTolerantCluster() }

    /// An event for each code of this subject.
    static func events() throws -> [ClusterEvent] {
        try [StartChange.continued, .running].flatMap { start -> [ClusterEvent] in
            var cluster = try FaultTolerantCluster()
            let dropped = try cluster.protect()
            try cluster.commit(cluster.command(.drop(generation: dropped, reason: .linkLost, detail: "The link was silent for 2 s.")))
            let generation = try cluster.protect()
            try cluster.commit(
                cluster.command(.handOver(generation: generation)), .changeStart(machine: cluster.name, epoch: 2, change: start))
            return cluster.state.history
        }
    }

    @Test("A state with a standby survives its encoding")
    mutating func coding() throws {
        let dropped = try cluster.protect()
        try cluster.commit(cluster.command(.drop(generation: dropped, reason: .overloaded)))
        try cluster.protect()
        #expect(try ClusterCoding.state(from: ClusterCoding.bytes(of: cluster.state)) == cluster.state)
    }

    @Test("A standby needs a running fault-tolerant VM without one, and another node that accepts it")
    mutating func assignment() throws {
        let plain = ClusterCommand.changeCheckpointStandby(machine: VMName(unchecked: "vm2"), epoch: 1, change: .assign(cluster.two))
        #expect(cluster.result(of: plain).contains("does not run with fault tolerance"))
        let stale = ClusterCommand.changeCheckpointStandby(machine: cluster.name, epoch: 2, change: .assign(cluster.two))
        #expect(cluster.result(of: stale).contains("ownership"))
        try cluster.commit(.pauseNode(node: cluster.three, drain: false, reason: "r"))
        for node in [cluster.one, cluster.three] { #expect(cluster.result(of: cluster.command(.assign(node))).contains("cannot hold")) }
        try cluster.protect()
        #expect(cluster.result(of: cluster.command(.assign(cluster.two))).contains("already has a standby"))
    }

    @Test("The standby resumes only when it is synchronized and the source is fenced")
    mutating func takeover() throws {
        var copying = cluster
        let incomplete = try copying.assign()
        try copying.fenceOwner()
        #expect(copying.result(of: copying.takeover(incomplete)).contains("synchronized"))

        let generation = try cluster.protect()
        #expect(cluster.result(of: cluster.takeover(generation)).contains("may still write"))
        #expect(cluster.result(of: cluster.takeover(generation, cause: .migration)).contains("only in a failover"))
        try cluster.fenceOwner()
        #expect(cluster.result(of: cluster.takeover(generation, to: cluster.three)).contains("synchronized"))
        #expect(cluster.result(of: cluster.takeover(generation + 1)).contains("dropped or replaced"))
        #expect(try cluster.vm.generationToResume(on: cluster.two) == nil)
        try cluster.commit(cluster.takeover(generation))
        let vm = try cluster.vm
        #expect(vm.generationToResume(on: cluster.two) == generation && vm.needsStandby(on: cluster.two, generation: generation))
        #expect(!vm.mayContinueAlone(on: cluster.one, since: 1, generation: generation))
        let lateDrop = StandbyChange.drop(generation: generation, reason: .linkLost)
        #expect(cluster.result(of: .changeCheckpointStandby(machine: cluster.name, epoch: 1, change: lateDrop)).contains("ownership"))
        try cluster.commit(.changeStart(machine: cluster.name, epoch: 2, change: .continued))
        #expect(try !cluster.vm.needsStandby(on: cluster.two, generation: generation))
        #expect(cluster.state.history.last?.code == EventCode.vmContinued.rawValue)
    }

    @Test("The source continues alone only after the drop, which rules out the takeover")
    mutating func drop() throws {
        let before = try cluster.vm
        let generation = try cluster.protect()
        for vm in [before, try cluster.vm] { #expect(!vm.mayContinueAlone(on: cluster.one, since: 1, generation: generation)) }
        try cluster.commit(cluster.command(.drop(generation: generation, reason: .linkLost)))
        #expect(try cluster.vm.mayContinueAlone(on: cluster.one, since: 1, generation: generation))
        #expect(cluster.result(of: cluster.command(.confirm(generation: generation))).contains("dropped or replaced"))
        let next = try cluster.protect()
        #expect(try !cluster.vm.mayContinueAlone(on: cluster.one, since: 1, generation: next))
        try cluster.fenceOwner()
        #expect(cluster.result(of: cluster.takeover(generation)).contains("dropped or replaced"))
    }

    @Test("A source whose standby a forced log has lost gets its proof, which does not cover the next standby")
    mutating func lostAssignment() throws {
        let lost = cluster.state.appliedIndex + 50
        #expect(cluster.result(of: cluster.command(.drop(generation: .max, reason: .linkLost))).contains("not a valid generation"))
        try cluster.commit(cluster.command(.drop(generation: lost, reason: .linkLost)))
        #expect(try cluster.vm.mayContinueAlone(on: cluster.one, since: 1, generation: lost))
        try cluster.commit(cluster.command(.assign(cluster.two)))
        let vm = try cluster.vm
        let next = try #require(vm.checkpointStandby).generation
        #expect(!vm.mayContinueAlone(on: cluster.one, since: 1, generation: next))
        #expect(cluster.result(of: cluster.command(.drop(generation: next + 1, reason: .linkLost))).contains("dropped or replaced"))
    }

    @Test("A standby is never resumed after the VM has failed to start, or has moved on")
    mutating func singleUse() throws {
        let generation = try cluster.protect()
        try cluster.commit(cluster.command(.handOver(generation: generation)))
        #expect(try cluster.vm.arrival?.cause == .failover && cluster.vm.generationToResume(on: cluster.two) == generation)
        let commands: [ClusterCommand] = [
            .changeStart(machine: cluster.name, epoch: 2, change: .failed(reason: "r", release: .init(unsettledDisks: []))),
            .changeOwner(
                change: OwnerChange(machine: cluster.name, from: cluster.two, to: cluster.three, epoch: 3, cause: .reconciliation)),
            .stopMachine(machine: cluster.name), forcedQuorum,
        ]
        for command in commands {
            var copy = cluster
            try copy.commit(command)
            #expect(try copy.vm.pendingStart?.standbyGeneration == nil, "\(command)")
        }
    }

    private var forcedQuorum: ClusterCommand {
        var table = cluster.state.votes
        table.version += 2
        return .recordForcedQuorum(table: table, nodes: [cluster.one], reason: "r")
    }

    @Test("The log drops a standby with the command that makes it useless, and with no other")
    mutating func automaticDrops() throws {
        let generation = try cluster.protect()
        let (name, one, two, three) = (cluster.name, cluster.one, cluster.two, cluster.three)
        let machine = try cluster.vm.machine
        var (larger, described, disabled) = (machine, machine, machine.definition)
        larger.definition.memoryMiB *= 2
        described.definition.description = "The database."
        var moved = machine
        moved.extents["root"] = Extent(disk: StateFixture.dataDisk, byteOffset: 9 << 30, byteCount: 1 << 30)
        disabled.isFaultTolerant = nil
        let lost = ClusterCommand.nodeDown(node: one, presence: .lost, reason: "r")
        let owners = ["node1", "node3"].map { NodeName(unchecked: $0) }
        let cases: [([ClusterCommand], StandbyDropReason?)] = [
            ([.nodeDown(node: two, presence: .lost, reason: "r")], .nodeLost), ([.nodeLate(node: two)], .nodeLost),
            ([.nodeAwaited(node: two)], .nodeLost), ([.pauseNode(node: two, drain: true, reason: "r")], .nodeDrained),
            ([lost, .setIsolated(node: one, loss: cluster.state.appliedIndex + 1, isIsolated: true)], .ownerIsolated),
            ([forcedQuorum], .quorumForced), ([.stopMachine(machine: name)], .operation),
            ([.changeOwner(change: OwnerChange(machine: name, from: one, to: one, epoch: 2, cause: .reconciliation))], .operation),
            ([.changeMachine(machine: larger)], .reconfigured), ([.planMachine(machine: name, definition: disabled)], .reconfigured),
            ([.setPolicy(machine: name, policy: MachinePolicy(possibleOwners: owners))], .reconfigured),
            ([.changeMachine(machine: moved)], .reconfigured),
            ([lost], nil), ([.nodeDown(node: three, presence: .lost, reason: "r")], nil), ([.changeMachine(machine: described)], nil),
            ([.changePower(machine: name, epoch: 1, change: .pause)], nil), ([.pauseNode(node: one, drain: true, reason: "r")], nil),
        ]
        for (commands, reason) in cases {
            var state = cluster.state
            try run(commands, &state)
            let vm = try #require(state.machines[name])
            #expect(vm.lastStandbyDrop?.reason == reason && (vm.checkpointStandby == nil) == (reason != nil), "\(commands)")
            #expect(vm.mayContinueAlone(on: one, since: 1, generation: generation) == (reason != nil), "\(commands)")
        }
    }

    @Test("Repeated failures prolong the delay, and cause one event")
    mutating func retries() throws {
        for failures in 1...3 {
            let generation = try cluster.assign()
            try cluster.commit(cluster.command(.drop(generation: generation, reason: .buildFailed)))
            #expect(try cluster.vm.lastStandbyDrop?.failures == failures)
        }
        #expect(cluster.state.history.compactMap(\.code) == [EventCode.standbyDropped.rawValue])
        let delays = [0, 1, 2, 9, 10, Int.max].map { FaultTolerance.retryDelay(afterFailures: $0).components.seconds }
        #expect(delays == [0, 1, 2, 256, 300, 300])
    }
}
