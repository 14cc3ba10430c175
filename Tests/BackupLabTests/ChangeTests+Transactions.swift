import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

extension ChangeTests {
    @Test("vm set applies all of its settings or none", .timeLimit(.minutes(3)))
    func allOrNothing() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let client = try machine.client(ClusterStage.n1)
        func set(_ settings: String...) async throws { _ = try await machine.stage.lab.apus(["vm", "set", "\(machine.name)"] + settings) }
        let before = try await client.machine(machine.name)
        // The owner rejects the first setting, the log's rules the second, and the host the third after the commit.
        for (invalid, reason) in [
            ("disk.root=1MiB", "can only grow"), ("after=missing", "missing"), ("network.extra=nobridge", "nobridge"),
        ] {
            let error = await #expect(throws: LabError.self) { try await set("apart=shop", "vcpus=3", "description=shop", invalid) }
            #expect(error.map { "\($0)".contains(reason) } == true)
            let after = try await client.machine(machine.name)
            #expect(after.policy == before.policy && after.planned == before.planned && after.machine == before.machine, "\(invalid)")
        }
        try await set("apart=shop", "description=shop")
        let changed = try await client.machine(machine.name)
        #expect(changed.policy?.apart == "shop" && changed.machine.definition.description == "shop")
        try await set("apart=none", "description=none")
    }

    @Test("An adapter that replaces another in one request is connected, also after a rollback", .timeLimit(.minutes(3)))
    func replacedAdapter() async throws {
        let machine = try await MachinesTrait.machine(on: n1)
        let lab = machine.stage.lab
        func set(_ settings: String...) async throws { _ = try await lab.apus(["vm", "set", "\(machine.name)"] + settings) }
        // A tap has a carrier while QEMU has it open.
        func connectedPorts() async throws -> Int {
            try await lab.node("n1").exec(["ip", "-o", "link", "show", "master", "br0"]).output.ranges(of: "LOWER_UP").count
        }
        let before = try await connectedPorts()
        try await set("network.first=br0")
        await #expect(throws: LabError.self) { try await set("network.first=none", "network.second=nobridge") }
        #expect(try await connectedPorts() == before + 1)
        try await set("network.first=none", "network.second=br0")
        #expect(try await connectedPorts() == before + 1)
        try await set("network.second=none")
    }

    @Test("Of simultaneous changes with one revision, exactly one is applied", .timeLimit(.minutes(2)))
    func simultaneousChanges() async throws {
        let machine = try MachinesTrait.get()
        let clients = try [ClusterStage.n1, ClusterStage.n2].map { try machine.client($0) }
        let name = NetworkName(unchecked: "contested")
        var revision = Revision.absent
        for round in 0..<3 {
            let accepted = try await withThrowingTaskGroup(of: [NetworkStatus].self) { group in
                for number in 0..<6 {
                    let client = clients[number % 2].expecting(revision)
                    let network = ClusterNetwork(name: name, uplink: nil, note: "\(round).\(number)")
                    group.addTask {
                        do throws(APIError) { return try await client.call(Endpoints.setNetwork, body: network) } catch {
                            guard error.code == .refused else { throw error }
                            return []
                        }
                    }
                }
                var statuses: [NetworkStatus] = []
                for try await reply in group { statuses += reply.filter { $0.network.name == name } }
                return statuses
            }
            #expect(accepted.count == 1)
            revision = try #require(accepted.first?.revision)
        }
        try await clients[0].call(Endpoints.removeNetwork, name)
    }

    @Test("A quorum request with an invalid model changes no other setting", .timeLimit(.minutes(2)))
    func invalidQuorumRequest() async throws {
        let client = try MachinesTrait.get().client(ClusterStage.n1)
        let before = try await client.clusterStatus()
        let request = SetQuorumRequest(model: .nodeAndFileShareMajority, secondsUntilStop: before.secondsUntilStop + 1)
        await #expect(throws: APIError.self) { try await client.call(Endpoints.setQuorum, body: request) }
        #expect(try await client.clusterStatus().secondsUntilStop == before.secondsUntilStop)
    }
}
