import ClusterAPI
import ClusterModel
import Foundation
import TestSupport
import Testing

@testable import NodeMonitoring

@Suite("The outcome of an interrupted task")
struct InterruptedTaskTests {
    private func task(_ endpoint: EndpointDescription) -> ClusterTask {
        Job(.request, subject: "web", title: "Changing web", operation: endpoint).summary
    }

    @Test("A change is done only if the log has its own receipt")
    func receipts() throws {
        let (own, other) = (task(Endpoints.changeMachine.description), task(Endpoints.changeMachine.description))
        var state = ClusterState()
        let operation = try #require(own.operation)
        state.taskReceipts = [
            TaskReceipt(id: own.id, operation: operation, title: own.title, subject: "web", user: "anna", time: WallTime(Date()))
        ]
        #expect(InterruptedTask.verdict(for: own, in: state) == .done)
        #expect(InterruptedTask.verdict(for: other, in: state) == .interrupted)
        #expect(InterruptedTask.completed(own.id, known: nil, in: state)?.requestedBy == "anna")
        #expect(InterruptedTask.completed(other.id, known: other, in: state) == nil)
    }

    @Test("A start or stop is done when the log and the VM agree", arguments: DesiredState.allCases, VMRunState.allCases)
    func power(desired: DesiredState, actual: VMRunState) throws {
        let vm = VirtualMachine.sample(Measured.definition("web"))
        var state = ClusterState()
        state.machines[vm.name] = ClusterMachine(machine: vm, owner: try #require(NodeID(rawValue: 1)), epoch: 1, desired: desired)
        let start = InterruptedTask.verdict(for: task(Endpoints.startMachine.description), in: state, vm: actual)
        let stop = InterruptedTask.verdict(for: task(Endpoints.stopMachine.description), in: state, vm: actual)
        #expect((start == .done) == (desired == .running && actual == .running))
        #expect((start == .interrupted) == (desired == .stopped))
        #expect((stop == .done) == (desired == .stopped && actual == .stopped))
    }

    private func isReached(_ goal: TaskGoal, in state: ClusterState, running: Set<VMName> = []) -> Bool {
        if case .reached = goal.outcome(in: state, running: running) { true } else { false }
    }

    @Test("A site failover and a volume drain name what remains")
    func remainingWork() throws {
        let vm = VirtualMachine.sample(Measured.definition("web"))
        var state = ClusterState()
        state.machines[vm.name] = ClusterMachine(machine: vm, owner: try #require(NodeID(rawValue: 1)), epoch: 1, desired: .stopped)
        state.machines[vm.name]?.replication = .init(site: UUID(), role: .replica, generation: 1, settings: .init())
        let (failover, failback) = (TaskGoal.failover(vms: [vm.name]), TaskGoal.failback(vms: [vm.name]))
        #expect(failover.outcome(in: state) == .unsettled("Not failed over: web. Repeat the command for these VMs."))
        #expect(isReached(failback, in: state))
        state.machines[vm.name]?.replication?.role = .primary
        #expect(failover.outcome(in: state) == .unsettled("Failed over but not running: web. Start them with `apus vm start NAME`."))
        #expect(isReached(failover, in: state, running: [vm.name]) && !isReached(failback, in: state))
        #expect("\(TaskGoal.emptyVolume(disk: DiskID("d")).outcome(in: state))".contains("web"))
        #expect(isReached(.emptyVolume(disk: DiskID("other")), in: state))
    }

    @Test("A membership change is decided by the configuration, after the cluster has finished it")
    func membership() throws {
        let (id, name, time) = (try #require(NodeID(rawValue: 2)), NodeName(unchecked: "n2"), WallTime(milliseconds: 0))
        let (added, fenced) = (TaskGoal.member(name: name, highestID: 1), TaskGoal.presence(name: name, presence: .fenced))
        let goals = [added, .member(name: name, highestID: 2), .evicted(name: name), .paused(name: name), .resumed(name: name), fenced]
        var state = ClusterState()
        #expect(goals.filter { isReached($0, in: state) } == [.evicted(name: name)])
        state.nodes[id] = ClusterNode(
            id: id, name: name, addresses: NodeAddresses(rings: [], migration: ""), presence: .up, joinedAt: time,
            certificate: CertificateFacts(serial: "1", fingerprint: "", notAfter: time))
        #expect(goals.filter { isReached($0, in: state) } == [added, .resumed(name: name)])
        state.nodes[id]?.service = .paused
        state.nodes[id]?.presence = .fenced
        #expect(goals.filter { isReached($0, in: state) } == [added, .paused(name: name), fenced])
        state.operations["1"] = PendingOperation(id: UUID(), kind: .addNode, subject: id, driver: id, beganAt: time, step: "")
        #expect(added.outcome(in: state) == .running)
    }
}
