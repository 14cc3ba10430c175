import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Disks that go to another volume.
///
/// Goal: the guest writes on as if nothing was, and nothing that it wrote is lost, whatever ends in the middle.
@Suite(.serialized, .machines, .enabled(if: geteuid() == 0, "The lab needs root."))
struct DiskMoveTests {
    private func volumes(_ stage: ClusterStage) async throws -> (old: DiskID, new: DiskID) {
        let disks = try await stage.client(of: n1).disks()
        if !disks.contains(where: { $0.lun == 3 && $0.freeByteCount != nil }) { try await stage.lab.makeVolume(lun: 3, label: "csv2") }
        return (try await stage.lab.diskID(lun: 2), try await stage.lab.diskID(lun: 3))
    }

    /// Where the disk lies, once nothing of a move is left.
    private func place(of machine: GuestMachine) async throws -> DiskID {
        let client = try machine.client(n1)
        let isOver = try await eventually(within: 60) { try await client.machine(machine.name).machine.moves == nil }
        try #require(isOver, "The move is not cleared away.")
        return try #require(try await client.machine(machine.name).machine.extents["root"]).disk
    }

    @Test("A guest writes while its disk goes there and back, and while it is stopped", .timeLimit(.minutes(6)))
    func move() async throws {
        let machine = try MachinesTrait.get()
        let (old, new) = try await volumes(machine.stage)
        let client = try machine.client(n1)
        for (label, disk) in [("csv2", new), ("csv1", old)] {
            let before = try await machine.journal()
            let status = try await client.call(Endpoints.moveDisks, machine.name, body: MoveDisksRequest(volume: label))
            #expect(status.state == .running)
            #expect(try await place(of: machine) == disk)
            try await machine.awaitJournal(beyond: before.last + 50, within: 30)
            let after = try await machine.journal()
            #expect(after.good && after.boots == before.boots, "\(after)")
        }
        await #expect(throws: APIError.self) {
            try await client.call(Endpoints.moveDisks, machine.name, body: MoveDisksRequest(volume: "csv1"))
        }
        await #expect(throws: APIError.self) {
            try await client.call(Endpoints.moveDisks, machine.name, body: MoveDisksRequest(volume: "csv2", disks: ["nothing"]))
        }

        _ = try await client.stopMachine(machine.name, force: true)
        let last = try await machine.journal().last
        try await client.call(Endpoints.moveDisks, machine.name, body: MoveDisksRequest(volume: "csv2", disks: ["root"]))
        #expect(try await place(of: machine) == new)
        #expect(try await machine.journal().last == last)
        _ = try await client.startMachine(machine.name)
        try await machine.awaitJournal(beyond: last)
        try await client.call(Endpoints.moveDisks, machine.name, body: MoveDisksRequest(volume: "csv1"))
        #expect(try await place(of: machine) == old)
    }

    @Test("A slow move blocks neither a pause nor a list, a drain names it, and a stop cancels it", .timeLimit(.minutes(6)))
    func admission() async throws {
        let machine = try MachinesTrait.get()
        let (old, _) = try await volumes(machine.stage)
        let client = try machine.client(n1)
        try await machine.bring(to: n1)
        let free = try await client.disks().compactMap(\.freeByteCount)
        try await machine.stage.lab.throttleStorage(megabitsPerSecond: 16)
        let move = Task { try await client.call(Endpoints.moveDisks, machine.name, body: MoveDisksRequest(volume: "csv2")) }
        do {
            try #require(try await eventually(within: 30) { try await client.machine(machine.name).machine.moves != nil })
            #expect(try await client.call(Endpoints.snapshots, machine.name).isEmpty)
            #expect(try await client.call(Endpoints.pauseMachine, machine.name).state == .paused)
            #expect(try await client.call(Endpoints.resumeMachine, machine.name).state == .running)
            let drain = try await client.call(Endpoints.pauseNode, n1, body: PauseNodeRequest(drain: true))
            var isNamed = false
            for try await change in try await client.follow(Endpoints.followChange, drain.id) {
                isNamed = change.steps.contains { $0.text.contains("waits for the disk move of \(machine.name)") }
                if isNamed { break }
            }
            #expect(isNamed)
            try await client.call(Endpoints.resumeNode, n1, body: ResumeNodeRequest(failback: false))
            #expect(try await client.stopMachine(machine.name, force: true).state == .stopped)
        } catch { Issue.record(error) }
        try await machine.stage.lab.throttleStorage(megabitsPerSecond: nil)
        await #expect { try await move.value } throws: { "\($0)".contains("was canceled because the VM is being powered off") }
        #expect(try await place(of: machine) == old)
        #expect(try await eventually(within: 30) { try await client.disks().compactMap(\.freeByteCount) == free })
        let journal = try await machine.journal()
        #expect(journal.good)
        _ = try await client.startMachine(machine.name)
        try await machine.awaitJournal(beyond: journal.last)
    }

    @Test(
        "A service that is killed in the middle leaves the guest writing, and no room behind", .timeLimit(.minutes(6)),
        arguments: TestPart.of([20, 200, 300, 450, 900], standard: { $0 == 300 }))
    func killed(after milliseconds: Int) async throws {
        let machine = try MachinesTrait.get()
        let (old, _) = try await volumes(machine.stage)
        let client = try machine.client(n1)
        try await machine.bring(to: n1)
        let free = try await client.disks().compactMap(\.freeByteCount)
        let before = try await machine.journal()
        let order = Task { try await client.call(Endpoints.moveDisks, machine.name, body: MoveDisksRequest(volume: "csv2")) }
        try await Task.sleep(for: .milliseconds(milliseconds))
        try machine.stage.signal(n1, SIGKILL, "apusd")
        _ = await order.result
        try await machine.stage.settle()
        let disk = try await place(of: machine)
        try await machine.awaitJournal(beyond: before.last + 50, within: 60)
        let after = try await machine.journal()
        #expect(after.good && after.boots == before.boots, "\(after)")
        if disk != old { _ = try await client.call(Endpoints.moveDisks, machine.name, body: MoveDisksRequest(volume: "csv1")) }
        #expect(try await place(of: machine) == old)
        try await expectEventually(within: 30) { try await client.disks().compactMap(\.freeByteCount) == free }
    }
}
