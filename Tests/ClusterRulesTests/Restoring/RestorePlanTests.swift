import ClusterModel
import ClusterRules
import Foundation
import Testing

/// Goal: a machine comes back with the disks that are its own, whole, and with nobody else's, however old the backup is.
@Suite("What of a backup a cluster can have")
struct RestorePlanTests {
    private static let oldDisk = StateFixture.dataDisk
    private static let volume = StateFixture.uuid(2)

    /// The former cluster with some machines, and what its volume says.
    private struct Former {
        var state: ClusterState
        var reading: VolumeReading

        init(_ machines: [VirtualMachine]) throws {
            state = try StateFixture.cluster(nodes: 2)
            for machine in machines {
                let add = ClusterCommand.addMachine(machine: machine, owner: StateFixture.id(1), epoch: 3)
                try apply(add, at: StateFixture.place(9), to: &state)
            }
            reading = VolumeReading(disk: oldDisk, id: volume, label: "data", cluster: "office", rooms: [], owners: [:])
            for (order, named) in machines.flatMap(\.namedExtents).enumerated() {
                reading.rooms.append(.init(named: named, order: UInt64(order)))
            }
            for machine in machines {
                reading.owners[machine.ownershipSlot.index] = OwnershipRecord(
                    vmID: machine.definition.id, owner: NodeName(unchecked: "node1"), epoch: 7)
            }
        }

        var backup: ClusterBackup { get throws { try #require(ClusterBackup(of: state)) } }

        func plan(in cluster: ClusterState? = nil, _ change: (inout VolumeReading) -> Void = { _ in }) throws -> RestorePlan {
            var reading = reading
            change(&reading)
            return RestorePlan(try backup, readings: [reading], in: try cluster ?? RestorePlanTests.newCluster())
        }
    }

    static func newCluster() throws -> ClusterState {
        var founding = StateFixture.founding(nodes: 2, witness: .none)
        founding.id = StateFixture.uuid(99)
        founding.disks = []
        var state = ClusterState()
        try apply(.createCluster(founding: founding), at: StateFixture.place(), to: &state)
        return state
    }

    private static func thin(_ name: String, number: Int) -> VirtualMachine {
        var machine = StateFixture.machine(name, number: number)
        machine.definition.disks[0].isThin = true
        return machine
    }

    @Test("A machine comes back under an epoch beyond those on the disk; ordered again, nothing is left to do")
    func whole() throws {
        let former = try Former([StateFixture.machine("web", number: 7)])
        let plan = try former.plan()
        #expect(plan.machines.map(\.machine) == [StateFixture.machine("web", number: 7)])
        #expect(plan.machines.first?.epoch == 7 + RestorePlan.epochStep)
        #expect(plan.disks.map(\.id) == [Self.oldDisk] && plan.left.isEmpty && plan.waiting.isEmpty && plan.onlyOnDisks.isEmpty)

        var cluster = try Self.newCluster()
        for disk in plan.disks { try apply(.addDisk(disk: disk), at: StateFixture.place(2), to: &cluster) }
        for machine in plan.machines {
            let add = ClusterCommand.addMachine(machine: machine.machine, owner: StateFixture.id(2), epoch: machine.epoch)
            try apply(add, at: StateFixture.place(3), to: &cluster)
        }
        #expect(try former.plan(in: cluster).isEmpty)
    }

    @Test("A volume is found again on a copy of its disk; one that is not there has machines that wait")
    func volumes() throws {
        let former = try Former([StateFixture.machine("web", number: 7)])
        let copy = DiskID("naa.copy")
        let moved = try former.plan { reading in
            reading.disk = copy
            for index in reading.rooms.indices { reading.rooms[index].named.extent.disk = copy }
        }
        #expect(moved.disks.map(\.id) == [copy])
        #expect(moved.machines.first?.machine.extents["root"]?.disk == copy && moved.machines.first?.machine.ownershipSlot.disk == copy)

        let missing = RestorePlan(try former.backup, readings: [], in: try Self.newCluster())
        #expect(missing.waiting == ["data": [VMName(unchecked: "web")]] && missing.isEmpty)
    }

    /// Each is something that may have happened since the backup.
    @Test("Where it is not certain whose disks they are, the machine is left")
    func uncertain() throws {
        let former = try Former([StateFixture.machine("web", number: 7)])
        let changes: [(inout VolumeReading) -> Void] = [
            { $0.owners[7] = nil },  // Deleted.
            { $0.owners[7]?.vmID = StateFixture.uuid(50) },  // Deleted, and another one has its slot.
            { ($0.owners[7], $0.unreadable) = (nil, [7]) },
            { $0.rooms[0].named.name = "shop/root" },  // Renamed, or its room is another's.
            { $0.rooms[0].named.extent.byteOffset += 1 << 30 },  // Moved.
            { $0.rooms = [] },
            { $0.rooms.append(Self.room("web/root", at: 100, order: 5, beginsImage: true)) },  // Converted by a site failover.
            { reading in  // Larger, or a machine of its name was made since.
                reading.owners[8] = OwnershipRecord(vmID: StateFixture.uuid(50), owner: NodeName(unchecked: "node1"), epoch: 1)
                reading.rooms.append(Self.room("web/root", at: 100, order: 5))
            },
        ]
        for (index, change) in changes.enumerated() {
            let plan = try former.plan(change)
            #expect(plan.machines.isEmpty && plan.left.keys.map(\.rawValue) == ["web"], "case \(index)")
        }
    }

    private static func room(_ name: String, at gibibytes: UInt64, order: UInt64?, beginsImage: Bool = false) -> VolumeReading.Room {
        let extent = Extent(disk: oldDisk, byteOffset: gibibytes << 30, byteCount: 1 << 30)
        return VolumeReading.Room(named: NamedExtent(name: name, extent: extent), order: order, beginsImage: beginsImage)
    }

    @Test("A disk that has grown since has all of its room, in its order; what begins with an image is another machine's")
    func grown() throws {
        let former = try Former([Self.thin("web", number: 7)])
        let rooms = [Self.room("web/root", at: 90, order: 12), Self.room("web/root", at: 100, order: 11)]
        let plan = try former.plan { $0.rooms += rooms }
        #expect(plan.machines.first?.machine.moreExtents?["root"]?.map(\.byteOffset) == [100 << 30, 90 << 30])
        let unordered = try former.plan { $0.rooms += [Self.room("web/root", at: 90, order: nil), rooms[1]] }
        #expect(unordered.machines.isEmpty)
        let others = try former.plan { $0.rooms.append(Self.room("web/root", at: 90, order: 12, beginsImage: true)) }
        #expect(others.machines.isEmpty && others.left.count == 1)

        let thick = try Former([StateFixture.machine("web", number: 7)]).plan { $0.rooms.append(rooms[0]) }
        #expect(thick.machines.first?.machine.definition.disks.first?.byteCount == 2 << 30)
    }

    @Test("What only the volumes know is named; nothing of the new cluster is touched")
    func strangers() throws {
        let former = try Former([StateFixture.machine("web", number: 7)])
        let plan = try former.plan {
            $0.rooms += ["new/root", "new/data", "web/data"].enumerated().map { Self.room($1, at: 90 + UInt64($0), order: 1) }
        }
        #expect(plan.onlyOnDisks == ["new", "web/data"] && plan.machines.count == 1)

        var cluster = try Self.newCluster()
        let disk = try #require(plan.disks.first)
        try apply(.addDisk(disk: disk), at: StateFixture.place(2), to: &cluster)
        var other = StateFixture.machine("other", number: 7)
        other.definition.id = StateFixture.uuid(60)
        try apply(.addMachine(machine: other, owner: StateFixture.id(1), epoch: 1), at: StateFixture.place(3), to: &cluster)
        #expect(try former.plan(in: cluster).left.keys.map(\.rawValue) == ["web"])
    }

    @Test("A deleted machine and its successor of the same name come back as what they were")
    func deleted() throws {
        var former = try Former([StateFixture.machine("web", number: 7)])
        try apply(.shelveMachine(machine: VMName(unchecked: "web"), epoch: 3), at: StateFixture.place(10), to: &former.state)
        let successor = StateFixture.machine("web", number: 8)
        try apply(.addMachine(machine: successor, owner: StateFixture.id(1), epoch: 1), at: StateFixture.place(11), to: &former.state)
        let plan = try former.plan { reading in
            reading.rooms += successor.namedExtents.map { VolumeReading.Room(named: $0, order: 9, beginsImage: true) }
            reading.owners[8] = OwnershipRecord(vmID: successor.definition.id, owner: NodeName(unchecked: "node1"), epoch: 1)
        }
        #expect(plan.machines.map(\.machine) == [successor])
        #expect(plan.deletedMachines.map(\.machine) == [StateFixture.machine("web", number: 7)])
    }

    @Test("The backup has no keys of the cluster, and no passwords of fence devices")
    func secrets() throws {
        var former = try Former([])
        let device = FenceDevice(agent: "fence_ipmilan", options: [:], password: Secret("fence-password"))
        try apply(.setFenceDevice(node: StateFixture.id(1), device: device), at: StateFixture.place(9), to: &former.state)
        let text = String(decoding: try JSONEncoder().encode(try former.backup), as: UTF8.self)
        #expect(!text.contains("fence-password") && !text.contains("THE-KEY"))
    }
}
