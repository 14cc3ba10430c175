import ClusterAPI
import ClusterModel
import Crypto
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// What people do to machines that they have.
///
/// Goal: a machine has at every moment what its definition says, so that it can move, fail over and be started anywhere; and nothing that was on a
/// disk is lost by a change.
@Suite(.serialized, MachinesTrait(guest: .linux), .enabled(if: geteuid() == 0, "The lab needs root."))
struct ChangeTests {
    /// Changes a machine as `apus vm set` does.
    private func change(
        _ machine: GuestMachine, named name: VMName? = nil, _ change: (inout VMDefinition) -> Void
    ) async throws -> VMStatus {
        // The node that does not own it passes the order on.
        let client = try machine.client(n2)
        let before = try await client.machine(name ?? machine.name)
        let basis = before.planned ?? before.machine.definition
        var definition = basis
        change(&definition)
        return try await client.changeMachine(before.machine.name, ChangeMachineRequest(definition: definition, basis: basis))
    }

    @Test(
        "disks come, grow and go while it runs, memory waits; it moves with all of that, and is so after a cold start",
        .timeLimit(.minutes(5)))
    func whileItRuns() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let processes = try machine.processes(on: n1)
        let changed = try await change(machine) {
            $0.memoryMiB = 320
            $0.disks[0].byteCount = 96 << 20
            $0.disks.insert(VMDisk(name: "data", byteCount: 32 << 20), at: 0)
        }
        #expect(changed.machine.definition.disks.map(\.name) == ["data", "root"] && changed.machine.definition.diskPorts == [1, 0])
        #expect(changed.machine.definition.memoryMiB == 256 && changed.planned?.memoryMiB == 320)
        #expect(changed.machine.extents(of: "root").count == 2)
        #expect(try machine.processes(on: n1) == processes)

        // QEMU refuses what was built otherwise.
        try await machine.migrate(to: n2)
        _ = try await machine.settle()

        let without = try await change(machine) { $0.disks.removeAll { $0.name == "data" } }
        #expect(without.machine.detached?.map(\.name) == ["data"] && without.machine.extents["data"] != nil)
        try await machine.migrate(to: n1)
        _ = try await machine.settle()

        _ = try await machine.client(n1).stopMachine(machine.name, force: true)
        let started = try await machine.client(n1).startMachine(machine.name)
        #expect(started.planned == nil && started.machine.definition.memoryMiB == 320)
        let process = try #require(try machine.processes(on: n1).first)
        let words = try #require(FileManager.default.contents(atPath: "/proc/\(process)/cmdline"))
        #expect(String(decoding: words, as: UTF8.self).contains("size=\((320 << 10) - 64)K"))
        let before = try await machine.journal().last
        try await machine.awaitJournal(beyond: before)
        try await machine.checkJournal()
    }

    @Test("two who change it at the same time: the second is told", .timeLimit(.minutes(2)))
    func twoAtOnce() async throws {
        let machine = try MachinesTrait.get()
        let client = try machine.client(n1)
        let status = try await client.machine(machine.name)
        let basis = status.planned ?? status.machine.definition
        var (first, second) = (basis, basis)
        first.vcpus = 2
        second.vcpus = 3
        _ = try await client.changeMachine(machine.name, ChangeMachineRequest(definition: first, basis: basis))
        let refusal = await #expect(throws: APIError.self) {
            try await client.changeMachine(machine.name, ChangeMachineRequest(definition: second, basis: basis))
        }
        #expect(refusal?.code == .refused && refusal?.message.contains("was changed by another request") == true)
        _ = try await change(machine) { $0.vcpus = 1 }
        #expect(try await client.machine(machine.name).planned == nil)
        // A guest may have written anywhere.
        let smaller = await #expect(throws: APIError.self) { try await self.change(machine) { $0.disks[0].byteCount = 1 << 20 } }
        #expect(smaller?.code == .invalid)
    }

    @Test("renamed, cloned, deleted, restored: its guest's journal is whole each time", .timeLimit(.minutes(5)))
    func coming() async throws {
        let machine = GuestMachine(try MachinesTrait.get().stage, number: 5)
        let client = try machine.client(n1)
        try await machine.create()
        _ = try await client.startMachine(machine.name)
        try await machine.waitForGuest()
        let new = VMName(unchecked: "shop")
        let refusal = await #expect(throws: APIError.self) { try await self.change(machine) { $0.name = new } }
        #expect(refusal?.code == .refused)
        _ = try await client.stopMachine(machine.name, force: true)
        #expect(try await change(machine) { $0.name = new }.machine.name == new)
        #expect(try await client.machines().allSatisfy { $0.machine.name != machine.name })

        var copy = try await client.machine(new).machine.definition
        copy.name = machine.name
        copy.id = UUID()
        copy.interfaces[0].mac = try #require(MACAddress("52:54:00:00:00:99"))
        _ = try await machine.client(n2).createMachine(CreateMachineRequest(definition: copy, copyOf: new))
        let report = try await machine.journal()
        #expect(report.good && report.records > 0, "\(report)")
        _ = try await client.startMachine(machine.name)
        try await machine.awaitJournal(beyond: report.last)
        _ = try await client.stopMachine(machine.name, force: true)
        let last = try await machine.journal().last

        try await client.deleteMachine(machine.name)
        #expect(try await client.call(Endpoints.deletedMachines).map(\.definition.name) == [machine.name])
        let restored = try await machine.client(n2).call(Endpoints.restoreMachine, copy.id, body: RestoreMachineRequest())
        #expect(restored.owner == n2 && restored.state == .stopped)
        #expect(try await machine.journal().last == last)
        _ = try await client.startMachine(machine.name)
        try await machine.awaitJournal(beyond: last)
        for name in [machine.name, new] {
            _ = try? await client.stopMachine(name, force: true)
            try await client.deleteMachine(name)
        }
        for deleted in try await client.call(Endpoints.deletedMachines) {
            try await client.call(Endpoints.discardMachine, deleted.definition.id)
        }
        #expect(try await client.call(Endpoints.deletedMachines).isEmpty)
        #expect(try await client.disks().flatMap(\.extents).allSatisfy { $0.name.hasPrefix("web1/") })
    }

    @Test("copies of a machine that runs, another machine and files: each begins where the guest was", .timeLimit(.minutes(4)))
    func copiesOfRunning() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let client = try machine.client(n2)
        let copy = GuestMachine(machine.stage, number: 8)
        var definition = try await client.machine(machine.name).machine.definition
        definition.name = copy.name
        definition.id = copy.id
        definition.interfaces[0].mac = try #require(MACAddress(copy.mac))
        let process = try machine.processes(on: n1)
        let before = try await machine.journal().last
        _ = try await client.createMachine(CreateMachineRequest(definition: definition, copyOf: machine.name))
        let copied = try await copy.journal()
        #expect(copied.good && copied.last >= before, "\(copied)")

        let backup = try await client.call(Endpoints.backUpMachine, machine.name, body: BackupRequest(folder: "/var/lib/apus/backup"))
        #expect(backup.node == n1 && backup.images.keys.sorted() == ["root"])
        // Nothing is written over a backup.
        let second = await #expect(throws: APIError.self) {
            try await client.call(Endpoints.backUpMachine, machine.name, body: BackupRequest(folder: "/var/lib/apus/backup"))
        }
        #expect(second?.message.contains("already contains a backup of") == true)
        #expect(try machine.processes(on: n1) == process)
        try await copy.delete()
        definition.id = UUID()
        _ = try await machine.client(n1).createMachine(CreateMachineRequest(definition: definition, image: backup.images["root"]))
        let restored = try await copy.journal()
        #expect(restored.good && restored.last >= copied.last, "\(restored)")
        _ = try await client.startMachine(copy.name)
        try await copy.awaitJournal(beyond: restored.last)
        try await copy.delete()
        try await machine.checkJournal()
    }

    @Test("a CD-ROM is changed while it runs; its image cannot go meanwhile, and is what was brought", .timeLimit(.minutes(5)))
    func cdroms() async throws {
        let stage = try MachinesTrait.get().stage
        let machine = GuestMachine(stage, number: 6)
        let client = try machine.client(n1)
        var names: [ImageName] = []
        for number in 1...2 {
            let bytes = Data((0..<(3 << 20) + 2_048).map { UInt8(truncatingIfNeeded: $0 / 2_048 * number) })
            try bytes.write(to: URL(filePath: try stage.node(n1).stateFolder + "/disc\(number).iso"))
            let name = ImageName(unchecked: "disc\(number)")
            let image = try await client.call(
                Endpoints.addImage, body: AddImageRequest(name: name, path: "/var/lib/apus/disc\(number).iso"))
            #expect(image.byteCount == UInt64(bytes.count))
            #expect(image.digest == SHA256.hash(data: bytes).map { String(format: "%02x", $0) }.joined())
            names.append(name)
        }
        try await machine.create()
        _ = try await change(machine) { $0.cdroms = [CDROMDrive(image: names[0]), CDROMDrive(image: nil)] }
        _ = try await client.startMachine(machine.name)
        try await machine.waitForGuest()
        let inUse = await #expect(throws: APIError.self) { try await client.call(Endpoints.removeImage, names[0]) }
        #expect(inUse?.code == .refused)

        let changed = try await change(machine) { $0.cdroms = [CDROMDrive(image: names[1]), CDROMDrive(image: names[0])] }
        #expect(changed.planned == nil && changed.machine.definition.cdroms?.map(\.image) == [names[1], names[0]])
        try await machine.migrate(to: n2)
        _ = try await machine.settle()
        _ = try await change(machine) { $0.cdroms = [CDROMDrive(image: nil), CDROMDrive(image: nil)] }
        for name in names { try await client.call(Endpoints.removeImage, name) }
        #expect(try await client.images().isEmpty)
        try await machine.checkJournal()
        try await machine.delete()
    }
}
