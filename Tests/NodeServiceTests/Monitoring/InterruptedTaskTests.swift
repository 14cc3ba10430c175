import ClusterAPI
import ClusterModel
import Foundation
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
        let vm = VirtualMachine(
            definition: Measured.definition("web"), extents: [:], firmwareVariables: nil,
            ownershipSlot: OwnershipSlot(disk: DiskID("d"), index: 0))
        var state = ClusterState()
        state.machines[vm.name] = ClusterMachine(machine: vm, owner: try #require(NodeID(rawValue: 1)), epoch: 1, desired: desired)
        let start = InterruptedTask.verdict(for: task(Endpoints.startMachine.description), in: state, vm: actual)
        let stop = InterruptedTask.verdict(for: task(Endpoints.stopMachine.description), in: state, vm: actual)
        #expect((start == .done) == (desired == .running && actual == .running))
        #expect((start == .interrupted) == (desired == .stopped))
        #expect((stop == .done) == (desired == .stopped && actual == .stopped))
    }
}
