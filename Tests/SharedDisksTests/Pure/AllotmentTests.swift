import ClusterModel
import Executors
import Foundation
import SCSI
import Testing

@testable import SharedDisks

/// Goal: room is never given twice, and never taken from a machine by somebody who does not own it, whoever else changes the volume and
/// wherever an order breaks off.
@Suite("Giving room on a volume")
struct AllotmentTests {
    private static let node = ClusterSharedVolume.node
    private struct Refusal: Error {}

    private static func request(_ name: String, _ mebibytes: UInt64 = 1) -> [RoomRequest] {
        [RoomRequest(name: name, byteCount: mebibytes << 20)]
    }

    @Test("What the cluster refuses leaves no trace on the disk")
    func refused() async throws {
        let (target, volume) = try await VolumeTests.make()
        let before = target.bytes()
        await #expect(throws: Refusal.self) {
            try await volume.allot(Self.request("a/root"), to: UUID(), owner: Self.node, commit: { _ in throw Refusal() })
        }
        #expect(target.bytes() == before)
    }

    /// A coordinator that died, or was replaced, between the configuration and the table.
    @Test("Room that only the configuration knows of is not given again, and enters the table")
    func configurationFirst() async throws {
        let (_, volume) = try await VolumeTests.make()
        let id = volume.disk.id
        let known = NamedExtent(name: "a/root", extent: Extent(disk: id, byteOffset: 17 << 20, byteCount: 4 << 20))
        let given = try await volume.allot(
            Self.request("b/root"), to: UUID(), owner: Self.node, besides: { VolumeUse(extents: [known], slots: [0]) })
        #expect(given.extents.map(\.extent.byteOffset) == [21 << 20] && given.slot.index == 1)
        #expect(try await volume.extents().map(\.name) == ["a/root", "b/root"])
    }

    @Test("Leased extents and extents that are being freed are not allocated, and do not return to the table")
    func leasedAndTransient() async throws {
        let (_, volume) = try await VolumeTests.make()
        let freed = NamedExtent(name: "a/root", extent: Extent(disk: volume.disk.id, byteOffset: 17 << 20, byteCount: 4 << 20))
        var use = VolumeUse(extents: [freed], slots: [])
        (use.transient, use.leased) = ([freed.extent], [Extent(disk: volume.disk.id, byteOffset: 21 << 20, byteCount: 2 << 20)])
        let given = try await volume.allot(Self.request("b/root"), to: UUID(), owner: Self.node, besides: { [use] in use })
        #expect(given.extents.map(\.extent.byteOffset) == [23 << 20])
        #expect(try await volume.extents().map(\.name) == ["b/root"])
    }

    @Test("Machines that overlap by an old fault keep all of their room from others")
    func overlapping() async throws {
        let (_, volume) = try await VolumeTests.make()
        let extents = [("a/root", 17, 4), ("b/root", 19, 6)].map { name, start, count in
            NamedExtent(name: name, extent: Extent(disk: volume.disk.id, byteOffset: start << 20, byteCount: count << 20))
        }
        let given = try await volume.allot(
            Self.request("c/root"), to: UUID(), owner: Self.node, besides: { VolumeUse(extents: extents, slots: []) })
        #expect(given.extents[0].extent.byteOffset == 25 << 20)
        // The table contradicts nobody: the second one's entry would lie over the first one's.
        #expect(try await volume.extents().map(\.name) == ["a/root", "c/root"])
    }

    /// As one process sees a disk: each request looks at the SAN anew.
    @Test("Many instances of one volume give no room twice")
    func instances() async throws {
        let (_, volume) = try await VolumeTests.make()
        let gate = SerialGate()
        let allotments = try await withThrowingTaskGroup(of: Allotment.self) { group in
            for index in 0..<12 {
                let instance = try await ClusterSharedVolume.open(volume.disk, gate: gate)
                group.addTask { try await instance.allot(Self.request("vm\(index)/root"), to: UUID(), owner: Self.node) }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        #expect(Set(allotments.map(\.extents[0].extent.byteOffset)).count == 12 && Set(allotments.map(\.slot.index)).count == 12)
        #expect(try await volume.extents().count == 12)
    }

    @Test("Only its own room and its own slot are taken from a machine, however often")
    func takeBack() async throws {
        let (_, volume) = try await VolumeTests.make()
        let vm = UUID()
        let first = try await volume.allot(Self.request("a/root"), to: vm, owner: Self.node)
        for _ in 0..<2 { try await volume.takeBack(first.extents, first.slot, of: vm) }
        // The name, the place and the slot have another owner now.
        let other = UUID()
        let second = try await volume.allot(Self.request("a/root", 2), to: other, owner: Self.node)
        #expect(second.slot == first.slot)
        try await volume.takeBack(first.extents, first.slot, of: vm)
        #expect(try await volume.extents() == second.extents)
        #expect(try await volume.readOwnership(second.slot)?.vmID == other)
    }

    @Test("A slot that an interrupted creation left is taken up again, unless the configuration lists it")
    func leftSlot() async throws {
        let (_, volume) = try await VolumeTests.make()
        let vm = UUID()
        let slot = try await volume.allot([], to: vm, owner: Self.node).slot
        await #expect(throws: VolumeError.alreadyOwned(vm, slot)) {
            try await volume.allot([], to: vm, owner: Self.node, besides: { VolumeUse(slots: [slot.index]) })
        }
        let again = try await volume.allot([], to: vm, owner: Self.node, besides: { VolumeUse(extents: [], slots: []) })
        #expect(again.slot == slot && again.record.epoch == 2)
    }

    @Test("A slot that an interrupted creation left is found behind free slots")
    func leftSlotBehindFreeSlots() async throws {
        let (_, volume) = try await VolumeTests.make()
        let vms = (0..<40).map { _ in UUID() }
        var slots: [OwnershipSlot] = []
        for vm in vms {
            let given = Set(slots.map(\.index))
            slots.append(try await volume.allot([], to: vm, owner: Self.node, besides: { VolumeUse(slots: given) }).slot)
        }
        #expect(slots.map(\.index) == Array(0..<40))
        for (vm, slot) in zip(vms, slots).dropLast() { try await volume.takeBack([], slot, of: vm) }
        #expect(try await volume.allot([], to: vms[39], owner: Self.node).slot == slots[39])
    }

    /// Goal: an unclear write of a record does not stop the guests of the disk.
    @Test("An unclear write needs no reset", arguments: [true, false])
    func unclearWrite(isDone: Bool) async throws {
        let (target, volume) = try await VolumeTests.make()
        let vm = UUID()
        let slot = try await volume.allot([], to: vm, owner: Self.node).slot
        func record(_ epoch: UInt64) -> OwnershipRecord { OwnershipRecord(vmID: vm, owner: Self.node, epoch: epoch) }
        target.inject(.lostAnswer(isDone: isDone))
        await #expect(throws: OwnershipWriteError.self) { try await volume.writeOwnership(slot, record(2)) }
        #expect(try await volume.readOwnership(slot) == record(isDone ? 2 : 1))
        if !isDone { try await volume.writeOwnership(slot, record(2)) }
        #expect(try await volume.readOwnership(slot) == record(2))
        #expect(target.resetCount == 0)
    }

    @Test("A lost record is written again under an epoch that counts")
    func restored() async throws {
        let (_, volume) = try await VolumeTests.make()
        let (mine, other) = (UUID(), UUID())
        let slot = try await volume.allot([], to: other, owner: Self.node).slot
        try await volume.takeBack([], slot, of: other)
        func record(_ epoch: UInt64) -> OwnershipRecord { OwnershipRecord(vmID: mine, owner: Self.node, epoch: epoch) }
        #expect(try await volume.restore(record(2), in: slot) == 2)
        #expect(try await volume.restore(record(3), in: slot) == nil)
        #expect(try await volume.readOwnership(slot) == record(3))
    }
}
