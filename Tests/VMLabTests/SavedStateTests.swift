import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Pauses, saved states and snapshots with memory.
///
/// The guest's boot ID shows whether its memory survived. Its journal shows whether that memory matched the disk.
@Suite(
    .serialized, MachinesTrait(guest: .linux, bootsMachine: false), .enabled(if: geteuid() == 0, "The lab needs root."),
    .tags(.failureDetection))
struct SavedStateTests {
    private struct Guest: Sendable {
        let vm: GuestMachine
        let client: NodeClient
        var name: VMName { vm.name }
        var status: VMStatus { get async throws { try await client.machine(name) } }
        var owner: NodeName { get async throws { try #require(try await status.owner) } }

        /// Starts the suite's VM with a thin disk.
        init() async throws {
            vm = try MachinesTrait.get()
            client = try vm.client(ClusterStage.n1).waiting(.seconds(120))
            try await vm.makeWhole()
            if try await status.machine.definition.disks[0].isThin != true { try await convert(toThin: true) }
            if try await status.state != .running { try await call(Endpoints.startMachine) }
        }

        @discardableResult
        func call(_ endpoint: Endpoint<NoContent, VMStatus>) async throws -> VMStatus { try await client.call(endpoint, name) }

        func convert(toThin: Bool) async throws {
            _ = try await client.call(Endpoints.convertDisks, name, body: ConvertDisksRequest(isThin: toThin))
        }

        func snapshot(_ snapshot: String) async throws {
            let request = SnapshotRequest(name: SnapshotName(unchecked: snapshot), description: "A test", includesMemory: true)
            let taken = try await client.call(Endpoints.takeSnapshot, name, body: request)
            #expect(taken.description == "A test" && taken.memoryByteCount != nil)
        }

        func revert() async throws { _ = try await client.call(Endpoints.revertMachine, name, "first") }

        /// Waits until the guest writes, and returns the ID of its boot.
        func bootID() async throws -> String {
            let node = try await vm.settle(within: 120).node
            let log = URL(filePath: try vm.folder(on: node) + "/serial.log")
            let known = try Data(contentsOf: log).count
            try await requireEventually(within: 120, every: 200, "The guest does not write.") {
                String(decoding: try Data(contentsOf: log).dropFirst(known), as: UTF8.self).contains("JOURNAL ")
            }
            return try await vm.run("cat /proc/sys/kernel/random/boot_id", on: node, within: 30)
        }

        func wait(until what: String, _ isSo: (VMStatus) -> Bool) async throws {
            let isReached = try await eventually(within: 90, every: 200) { await vm.seen(from: ClusterStage.n1).map(isSo) ?? false }
            if !isReached { throw MissedDeadline("The VM is not \(what): \(await vm.story())") }
        }

        /// Runs an operation up to a pause point, and then cuts the owner's power or kills its node service.
        func interrupt(at point: String, cutsPower: Bool, _ operation: @escaping @Sendable () async throws -> Void) async throws {
            let owner = try await owner
            let node = try vm.stage.node(owner)
            let held = try node.hold(point)
            let request = Task { try await operation() }
            defer { request.cancel() }
            let isReached = try await eventually(within: 60) { try held.isReached }
            try #require(isReached, "The operation did not reach \(point).")
            if cutsPower { try await node.powerOff() } else { try vm.stage.signal(owner, SIGKILL, "apusd") }
            try held.release()
            if cutsPower { try await node.powerOn() }
            try await vm.stage.settle()
            // Repeated failures quarantine a node.
            if await vm.stage.status(owner)?.nodes.first(where: { $0.name == owner })?.state == .quarantined {
                _ = try await client.call(Endpoints.resumeNode, owner, body: ResumeNodeRequest(failback: false))
            }
        }

        /// Verifies the journal, and that no memory image is left.
        func finish() async throws {
            for snapshot in try await client.call(Endpoints.snapshots, name) {
                _ = try await client.call(Endpoints.deleteSnapshot, name, snapshot.name)
            }
            try await wait(until: "free of memory images") { $0.machine.extents.count == 1 }
            try await vm.checkImage()
        }
    }

    @Test("A pause outlasts the service, quorum, a backup and a migration; a reset and a restart boot the guest", .timeLimit(.minutes(8)))
    func pause() async throws {
        let guest = try await Guest()
        let (boot, stage) = (try await guest.bootID(), guest.vm.stage)
        let owner = try await guest.owner
        #expect(try await guest.call(Endpoints.pauseMachine).state == .paused)
        let last = guest.vm.lastRecord()
        for program in ["apusd", "corosync"] {
            for node in ClusterStage.nodes { try stage.signal(node, SIGKILL, program) }
            try await Task.sleep(for: .seconds(2))
            try await stage.settle()
        }
        _ = try await guest.client.call(Endpoints.backUpMachine, guest.name, body: BackupRequest(folder: "/var/lib/apus/paused"))
        #expect(try await guest.status.state == .paused && guest.vm.lastRecord() == last)
        let record = try await guest.vm.record(of: guest.vm.start(to: other(owner)))
        #expect(record.outcome == .completed && !record.isRunning, "\(record.message)")
        try await guest.snapshot("first")
        #expect(try await guest.status.state == .paused)
        try await guest.call(Endpoints.resumeMachine)
        #expect(try await guest.bootID() == boot)

        let before = try await guest.status
        #expect(try await guest.call(Endpoints.resetMachine).processID == before.processID)
        #expect(try await guest.bootID() != boot)
        var larger = before.machine.definition
        larger.memoryMiB += 16
        _ = try await guest.client.changeMachine(guest.name, ChangeMachineRequest(definition: larger, basis: nil))
        let restarted = try await guest.client.call(Endpoints.restartMachine, guest.name, body: RestartMachineRequest(force: false))
        #expect(restarted.state == .running && restarted.machine.definition.memoryMiB == larger.memoryMiB)
        #expect(try await guest.client.call(Endpoints.snapshots, guest.name).first?.changedHardware == ["memory"])
        try await guest.call(Endpoints.pauseMachine)
        let forced = try await guest.client.call(Endpoints.restartMachine, guest.name, body: RestartMachineRequest(force: true))
        #expect(forced.state == .running && forced.processID != restarted.processID)
        #expect(try await guest.bootID() != boot)
        try await guest.finish()
        try await guest.convert(toThin: false)
        #expect(try await guest.vm.journal().good)
    }

    @Test("A guest continues after a revert, on another node, after a drain and after a cluster shutdown", .timeLimit(.minutes(8)))
    func save() async throws {
        let guest = try await Guest()
        let boot = try await guest.bootID()
        try await guest.snapshot("first")
        #expect(try await guest.bootID() == boot)
        try await guest.revert()
        #expect(try await guest.bootID() == boot)

        let saved = try await guest.call(Endpoints.saveMachine)
        #expect(saved.state == .stopped && saved.savedAt != nil && saved.processID == nil)
        var grown = saved.machine.definition
        grown.disks[0].byteCount *= 2
        let change = ChangeMachineRequest(definition: grown, basis: nil)
        let refusal = await #expect(throws: APIError.self) { try await guest.client.changeMachine(guest.name, change) }
        #expect(refusal?.message.contains("while the VM is saved") == true)
        let next = other(try await guest.owner)
        var policy = MachinePolicy(possibleOwners: [next], departure: .stop)
        policy.savesOnDrain = true
        _ = try await guest.client.setPolicy(of: guest.name, policy)
        #expect(try await guest.call(Endpoints.resumeMachine).owner == next)
        #expect(try await guest.bootID() == boot)

        _ = try await guest.client.call(Endpoints.pauseNode, next, body: PauseNodeRequest(drain: true))
        _ = try await guest.vm.stage.wait(next, until: "drained") { $0.nodes.contains { $0.state == .paused } }
        #expect(try await guest.status.savedAt != nil)
        _ = try await guest.client.call(Endpoints.resumeNode, next, body: ResumeNodeRequest(failback: false))
        #expect(try await guest.bootID() == boot)

        _ = try await guest.client.setPolicy(of: guest.name, MachinePolicy())
        let saving = try await guest.client.call(Endpoints.saveCluster)
        _ = try await guest.vm.stage.wait(next, until: "shut down") { $0.nodes.allSatisfy { $0.state == .paused } }
        let task = try await guest.client.tasks().first { $0.id == saving.id }
        #expect(task?.title == "Saving all VMs of \(saving.subject)")
        try await guest.vm.stage.powerOff(ClusterStage.nodes)
        try await guest.vm.stage.powerOn(ClusterStage.nodes)
        #expect(try await guest.bootID() == boot)
        try await guest.finish()
    }

    @Test("A guest that is saved, resumed and asked to shut down during its boot shuts down", .timeLimit(.minutes(5)))
    func shutdownDuringBoot() async throws {
        let guest = try await Guest()
        _ = try await guest.client.call(Endpoints.restartMachine, guest.name, body: RestartMachineRequest(force: true))
        try await guest.call(Endpoints.saveMachine)
        try await guest.call(Endpoints.resumeMachine)
        #expect(try await guest.client.stopMachine(guest.name, force: false).state == .stopped)
    }

    @Test("A crash of the node service at any step loses nothing", .timeLimit(.minutes(10)))
    func serviceCrash() async throws { try await interruptEveryStep(cutsPower: false) }

    @Test("A power cut at any step loses at most the memory that the log does not have", .timeLimit(.minutes(15)))
    func powerCut() async throws { try await interruptEveryStep(cutsPower: true) }

    private func interruptEveryStep(cutsPower: Bool) async throws {
        let guest = try await Guest()
        var boot = try await guest.bootID()
        func check(keepsMemory: Bool, _ step: Comment) async throws {
            let now = try await guest.bootID()
            #expect((now == boot) == keepsMemory, step)
            boot = now
        }
        try await guest.snapshot("first")
        try await check(keepsMemory: true, "snapshot")
        try await guest.interrupt(at: "disk-reverted", cutsPower: cutsPower) { try await guest.revert() }
        try await check(keepsMemory: true, "interrupted revert")

        try await guest.interrupt(at: "state-saved", cutsPower: cutsPower) { try await guest.call(Endpoints.saveMachine) }
        try await guest.wait(until: "saved") { $0.state == .stopped && $0.savedAt != nil }
        try await guest.interrupt(at: "memory-loaded", cutsPower: cutsPower) { try await guest.call(Endpoints.startMachine) }
        try await check(keepsMemory: true, "committed save and uncommitted restore")

        try await guest.call(Endpoints.saveMachine)
        try await guest.interrupt(at: "state-restored", cutsPower: cutsPower) { try await guest.call(Endpoints.startMachine) }
        try await check(keepsMemory: !cutsPower, "committed restore")
        try await guest.interrupt(at: "memory-written", cutsPower: cutsPower) { try await guest.call(Endpoints.saveMachine) }
        try await check(keepsMemory: !cutsPower, "uncommitted save")
        try await guest.interrupt(at: "memory-written", cutsPower: cutsPower) { try await guest.snapshot("second") }
        try await check(keepsMemory: !cutsPower, "uncommitted snapshot")
        #expect(try await guest.client.call(Endpoints.snapshots, guest.name).map(\.name.rawValue) == ["first"])
        try await guest.finish()

        for (point, isThin) in [("disk-copied", true), ("disk-converted", false)] {
            try await guest.interrupt(at: point, cutsPower: cutsPower) { try await guest.convert(toThin: false) }
            try await guest.wait(until: "stopped with one \(isThin ? "thin" : "thick") copy of its disk") { status in
                guard status.state == .stopped, status.owner != nil, status.machine.moves == nil else { return false }
                return (status.machine.definition.disks[0].isThin == true) == isThin
            }
        }
        #expect(try await guest.vm.journal().good)
    }
}
