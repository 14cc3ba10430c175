import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Orders of several administrators at the same time, at several nodes, and of some who do not wait for the answer.
///
/// Goal: whatever is ordered, and wherever it breaks off, no two machines share a block, none runs twice, and in the end the configuration,
/// the partition table, the ownership records and the QEMUs say the same.
@Suite(.serialized, .cluster, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct OrderTests {
    private static func prepare() async throws -> ClusterStage {
        let stage = try ClusterStage.get()
        try await stage.heal()
        try await stage.settle()
        if try await !stage.client(of: ClusterStage.n1).disks().contains(where: { $0.freeByteCount != nil }) {
            try await stage.lab.makeVolume()
        }
        for machine in try await stage.client(of: ClusterStage.n1).machines() {
            let client = try stage.client(of: ClusterStage.n1).waiting(.seconds(60))
            // One may be on its way up still: somebody of the storm before did not wait for his answer.
            try await requireEventually(within: 60, every: 200, "\(machine)") {
                _ = try? await client.stopMachine(machine.machine.name, force: true)
                return (try? await client.deleteMachine(machine.machine.name)) != nil
            }
        }
        let client = try stage.client(of: ClusterStage.n1).waiting(.seconds(60))
        for deleted in try await client.call(Endpoints.deletedMachines) {
            try await client.call(Endpoints.discardMachine, deleted.definition.id)
        }
        // Creations then race with the purges of expired VMs.
        try await client.call(Endpoints.setRetention, body: SetRetentionRequest(seconds: 0))
        try #require(try await client.disks().allSatisfy(\.extents.isEmpty))
        return stage
    }

    /// - Parameter mebibytes: Of its only disk.
    static func definition(_ name: String, mebibytes: Int) -> VMDefinition {
        VMDefinition.sample(name, disks: [VMDisk(name: "root", byteCount: UInt64(mebibytes) << 20)])
    }

    @Test("Machines that are made at the same time, at one node or two, get room of their own", .timeLimit(.minutes(3)))
    func createdAtOnce() async throws {
        let stage = try await Self.prepare()
        try await withThrowingTaskGroup(of: Void.self) { group in
            // A large one is still being made while the small ones are done.
            for (index, size) in [300, 64, 8, 8, 64, 1].enumerated() {
                let client = try stage.client(of: ClusterStage.nodes[index % 2]).waiting(.seconds(90))
                group.addTask {
                    _ = try await client.createMachine(
                        CreateMachineRequest(definition: Self.definition("at-once-\(index)", mebibytes: size)))
                }
            }
            try await group.waitForAll()
        }
        #expect(try await stage.client(of: ClusterStage.n1).machines().count == 6)
        try await stage.agree()
    }

    @Test("An order whose asker went away is carried out once; the same order again takes nothing from it", .timeLimit(.minutes(3)))
    func askedTwice() async throws {
        let stage = try await Self.prepare()
        let client = try stage.client(of: ClusterStage.n2).waiting(.seconds(60))
        let definition = Self.definition("twice", mebibytes: 600)
        let first = Task { try await client.createMachine(CreateMachineRequest(definition: definition)) }
        try await expectEventually(within: 60, every: 5) { try await client.machines().contains { $0.machine.isIncomplete } }
        first.cancel()
        var again = definition
        again.id = UUID()
        for node in ClusterStage.nodes {
            let error = await #expect(throws: APIError.self) {
                try await stage.client(of: node).waiting(.seconds(60)).createMachine(CreateMachineRequest(definition: again))
            }
            #expect(error?.code == .refused && error?.message.contains("already") == true, "\(String(describing: error))")
        }
        try await expectEventually(within: 60) { try await client.machine(definition.name).machine.isIncomplete != true }
        // Its room is its own: the next machine gets other room.
        _ = try await client.createMachine(CreateMachineRequest(definition: Self.definition("next", mebibytes: 64)))
        try await stage.agree()
        #expect(try await client.machines().map(\.machine.name.rawValue) == ["next", "twice"])
    }

    @Test("A node that dies while it makes a machine takes back what there is of it", .timeLimit(.minutes(3)))
    func makerDies() async throws {
        let stage = try await Self.prepare()
        let client = try stage.client(of: ClusterStage.n2).waiting(.seconds(60))
        let order = Task { try await client.createMachine(CreateMachineRequest(definition: Self.definition("half", mebibytes: 900))) }
        try await expectEventually(within: 60, every: 5) { try await client.machines().contains { $0.machine.isIncomplete } }
        try await stage.powerOff([ClusterStage.n2])
        await #expect(throws: APIError.self) { try await order.value }
        try await stage.powerOn([ClusterStage.n2])
        try await stage.settle()
        try await stage.agree()
        #expect(try await client.machines().isEmpty)
        // A node tells once a second what happened on it.
        try await expectEventually(within: 60) {
            try await client.events(after: 0).contains { $0.sentence.contains("The incomplete VM half was removed") }
        }
    }

    @Test("A storm of orders", .timeLimit(.minutes(6)), arguments: Walk.seeds(TestPart.isAll ? 2 : 1))
    func storm(seed: UInt64) async throws {
        let stage = try await Self.prepare()
        try await OrderStorm(stage, seed: seed).play()
        try await stage.heal()
        try await stage.settle()
        try await stage.agree(within: 90)
    }
}
