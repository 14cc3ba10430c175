import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

@Suite("Draining a volume in the log")
struct VolumeDrainTests {
    private let one = StateFixture.id(1)
    private let new = DiskID("naa.0003")
    private let web = StateFixture.machine("web")

    private func cluster() throws -> ClusterState {
        var state = try StateFixture.cluster(nodes: 2)
        let disk = ClusterDisk(
            id: new, use: .clusterSharedVolume(id: StateFixture.uuid(3), label: "new"), addedAt: WallTime(milliseconds: 0))
        try run(
            [
                .raiseLevel(level: 12), .addDisk(disk: disk), .addMachine(machine: web, owner: one, epoch: 1),
                .shelveMachine(machine: web.name, epoch: 1),
            ], &state)
        return state
    }

    private func run(_ commands: [ClusterCommand], _ state: inout ClusterState) throws {
        for command in commands { try apply(command, at: StateFixture.place(2), to: &state) }
    }

    private func begin(_ number: Int, at gibibyte: UInt64, epoch: UInt64 = 1) -> ClusterCommand {
        let extent = NamedExtent(name: "web/root", extent: Extent(disk: new, byteOffset: gibibyte << 30, byteCount: 1 << 30))
        let subject = ExtentTransfer.Subject.deletedDisk(machine: web.definition.id, epoch: epoch, disk: "root")
        return .changeVolume(
            change: .beginTransfer(transfer: .init(id: StateFixture.uuid(number), node: one, subject: subject, extents: [extent])))
    }

    @Test("A volume can be removed only after the transfer has released its old space")
    func drain() throws {
        var state = try cluster()
        let id = StateFixture.uuid(1)
        let slot = VolumeChange.moveOwnership(machine: web.definition.id, epoch: 1, slot: OwnershipSlot(disk: new, index: 0))
        try run([begin(1, at: 1), .changeVolume(change: .commitTransfer(id: id)), .changeVolume(change: slot)], &state)
        #expect(state.contents(of: StateFixture.dataDisk) == [.transfer(id, node: "node1")])
        #expect(throws: CommandRejection.self) { try run([.removeDisk(disk: StateFixture.dataDisk)], &state) }
        try run([.changeVolume(change: .endTransfer(id: id)), .removeDisk(disk: StateFixture.dataDisk)], &state)
        #expect(state.deletedMachines?.map(\.machine.disks) == [[new]])
    }

    @Test("A copy is not committed if its VM was undeleted meanwhile")
    func outdatedCopy() throws {
        var state = try cluster()
        try run(
            [
                begin(1, at: 1), .restoreMachine(id: web.definition.id, name: web.name, owner: one),
                .shelveMachine(machine: web.name, epoch: 2),
            ], &state)
        #expect(throws: CommandRejection.self) { try run([.changeVolume(change: .commitTransfer(id: StateFixture.uuid(1)))], &state) }
    }

    @Test("No sequence of commands allocates a block twice, and a rejected one changes nothing", arguments: UInt64(0)..<20)
    func randomCommands(seed: UInt64) throws {
        var (state, generator) = (try cluster(), SeededGenerator(seed: seed))
        for _ in 0..<200 {
            let (number, place) = (Int.random(in: 1...2, using: &generator), UInt64.random(in: 1...4, using: &generator))
            let (id, epoch) = (StateFixture.uuid(number), try #require(state.storedVM(web.definition.id)).epoch)
            var other = StateFixture.machine("other", number: 9)
            (other.extents["root"], other.isIncomplete) = (Extent(disk: new, byteOffset: place << 30, byteCount: 1 << 30), true)
            let commands: [ClusterCommand] = [
                begin(number, at: place, epoch: epoch), .changeVolume(change: .commitTransfer(id: id)),
                .changeVolume(change: .endTransfer(id: id)),
                .restoreMachine(id: web.definition.id, name: web.name, owner: one), .shelveMachine(machine: web.name, epoch: epoch),
                .addMachine(machine: other, owner: one, epoch: 1), .removeMachine(machine: other.name, epoch: 1),
            ]
            let (before, command) = (state, commands[Int.random(in: commands.indices, using: &generator)])
            do { try run([command], &state) } catch { #expect(state == before) }
            let offsets = state.room(on: new, besides: nil).extents.map(\.extent.byteOffset)
            try #require(Set(offsets).count == offsets.count)
        }
    }

    @Test("Warnings come before space or extents run out")
    func warnings() throws {
        let state = try cluster()
        var disk = SharedDiskStatus(
            id: new, lun: 1, vendor: "", product: "", serial: "", byteCount: 1_000, blockByteCount: 512,
            content: .clusterSharedVolume(id: UUID(), label: "new"), freeByteCount: 100,
            extents: Array(repeating: web.namedExtents[0], count: 7_199))
        #expect(VolumeWarning.all(for: state.annotated(disk)) == [])
        (disk.freeByteCount, disk.grownByteCount) = (99, 2_000)
        disk.extents += web.namedExtents
        #expect(
            VolumeWarning.all(for: state.annotated(disk)) == [
                .lunGrown(volume: "new"), .lowSpace(volume: "new"), .fewExtents(volume: "new", limit: 7_999),
            ])
    }
}
