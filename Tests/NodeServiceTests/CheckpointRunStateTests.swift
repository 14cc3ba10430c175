import ClusterModel
import MachineRules
import QMP
import Testing

@testable import VMProcess

@Suite("The run state of a guest during checkpoints")
struct CheckpointRunStateTests {
    private func checkpointingGuest() -> ObservedGuest {
        var guest = ObservedGuest(VMName(unchecked: "db"), state: .running)
        guest.isCheckpointing = true
        return guest
    }

    @Test(
        "Only a request pauses the guest",
        arguments: [(QMPRunState.colo, QMPMigrationStatus.colo), (.running, .colo), (.paused, .active), (.finishMigrate, .device)])
    func pauses(status: QMPRunState, transfer: QMPMigrationStatus) {
        var guest = checkpointingGuest()
        guest.follow(.stop)
        let running = guest.condition(status, transfer, hasRefusedDisk: false)
        #expect(running == .running && guest.state == .running && !guest.isHalted)
        guest.obeyed(isHalted: true)
        guest.follow(.resume)
        let paused = guest.condition(status, transfer, hasRefusedDisk: false)
        #expect(paused == .paused && guest.state == .paused && guest.isHalted)
    }

    @Test("A panic or an expired watchdog is remembered although a checkpoint has resumed the guest")
    func breakdowns() {
        let events: [(QMPEvent.Kind, Breakdown)] = [
            (.guestPanicked(action: "run"), .guestPanicked), (.watchdog(action: "pause"), .watchdog),
        ]
        for (event, breakdown) in events {
            var guest = checkpointingGuest()
            guest.follow(event)
            guest.follow(.resume)
            let during = guest.condition(.running, .colo, hasRefusedDisk: false)
            guest.isCheckpointing = false
            let after = guest.condition(.paused, .completed, hasRefusedDisk: false)
            #expect(during == .broken(breakdown) && after == .broken(breakdown))
        }
    }

    @Test("A disk error is not hidden")
    func diskError() {
        var guest = checkpointingGuest()
        let condition = guest.condition(.ioError, .colo, hasRefusedDisk: false)
        #expect(condition == .ioError)
    }
}
