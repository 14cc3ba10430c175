import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Clients that wait on idle connections get a reset after their VM has restarted.
///
/// The tests need Linux. The minimal guest has no neighbor table, and would send its response to the source MAC address of the probe.
@Suite(.serialized, .machinesWithoutBoot, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct ConnectionResetLabTests {
    private struct Outcome: Decodable {
        var connections, reset: Int
    }

    private func startClient(_ arguments: [String], in stage: ClusterStage) throws -> RunningCommand {
        try stage.lab.client.start([stage.lab.tools.client, "blocked", "--seconds", "400"] + arguments, seconds: 420)
    }

    private func outcome(of client: RunningCommand) async throws -> Outcome {
        let result = try await client.result()
        try #require(result.isSuccess, "\(result.errors)")
        return try JSONDecoder().decode(Outcome.self, from: Data(result.output.utf8))
    }

    /// Waits until a node has a list from `owner` with this many IPv4 and IPv6 connections.
    private func awaitList(of vm: GuestMachine, on node: NodeName, from owner: NodeName, ipv4: Int, ipv6: Int = 0) async throws {
        try await vm.waitUntil(within: 60, every: 200, "\(node) lacks the connection list of \(owner).") {
            guard let list = try await vm.client(node).call(Endpoints.storedConnections, vm.id).lists.first else { return false }
            return list.process.hasPrefix("\(owner) ") && list.adapters.values.map(\.count) == [18 * ipv4 + 42 * ipv6]
        }
    }

    private func tables(on node: NodeName, in stage: ClusterStage) async throws -> Int {
        try await stage.node(node).member.check(["nft", "list", "tables"]).split(separator: "\n").count { $0.contains("apus-tcp-") }
    }

    @Test(
        "Connections in both directions survive a migration and service restarts, and are reset after a failover", .timeLimit(.minutes(10)))
    func failover() async throws {
        try await MachinesTrait.get().withLinuxVM(number: 2) { vm in
            let stage = vm.stage
            var definition = try await vm.client(n1).machine(vm.name).machine.definition
            (definition.interfaces[0].inboundPolicy, definition.interfaces[0].outboundPolicy) = (.drop, .drop)
            definition.interfaces[0].rules = ["in accept tcp port 7", "in accept icmp", "out accept tcp port 5002"].compactMap {
                FirewallRule($0)
            }
            _ = try await vm.client(n1).changeMachine(vm.name, ChangeMachineRequest(definition: definition, basis: nil))

            let client = try startClient(["10.77.0.2", "fd77::2", "--connections", "50", "--listen", "5002"], in: stage)
            defer { client.terminate() }
            try await vm.type("(while :; do nc \(LabNetwork.clientAddress) 5002 -e sleep 900; sleep 1; done &)", on: n1)
            try await awaitList(of: vm, on: n2, from: n1, ipv4: 51, ipv6: 50)
            try await vm.migrate(to: n2)
            try await awaitList(of: vm, on: n1, from: n2, ipv4: 51, ipv6: 50)
            for node in [n2, n1] {
                try await stage.node(node).restartService(with: SIGKILL)
                try await stage.settle()
            }
            try await vm.waitUntil(within: 30) { try await tables(on: n1, in: stage) == 0 }
            let before = try await stage.lastEvent(at: n1)

            try await stage.node(n2).powerOff()
            // The new owner's service dies while the guest boots, and must continue with the probes.
            try await awaitList(of: vm, on: n1, from: n1, ipv4: 51, ipv6: 50)
            try await stage.node(n1).restartService(with: SIGKILL)
            let outcome = try await outcome(of: client)
            #expect(outcome.connections == 101 && outcome.reset == 101)
            try await stage.node(n2).powerOn()
            _ = try await stage.event(at: n1, after: before, "the reset") {
                $0.sentence == "Reset 101 interrupted TCP connections of web2."
            }
            try await awaitList(of: vm, on: n1, from: n1, ipv4: 0)
        }
    }

    @Test("The records survive a flush of the ruleset and a crash of QEMU, and the setting turns the feature off", .timeLimit(.minutes(9)))
    func crashAndSetting() async throws {
        try await MachinesTrait.get().withLinuxVM(number: 3) { try await crashAndSetting(of: $0) }
    }

    private func crashAndSetting(of vm: GuestMachine) async throws {
        let stage = vm.stage
        func crash() async throws {
            let process = try #require(try vm.processes(on: n1).first)
            kill(process, SIGKILL)
            try await vm.waitUntil(within: 60) { try vm.processes(on: n1).contains { $0 != process } }
            try await vm.waitUntil(within: 120) { try await stage.lab.guestResponds(at: "10.77.0.3") }
        }
        let client = try startClient(["10.77.0.3", "--connections", "3"], in: stage)
        defer { client.terminate() }
        try await awaitList(of: vm, on: n2, from: n1, ipv4: 3)
        _ = try await stage.node(n1).member.check(["nft", "flush", "ruleset"])
        try await vm.waitUntil(within: 30) { try await tables(on: n1, in: stage) == 1 }
        try await crash()
        #expect(try await outcome(of: client).reset == 3)

        let second = try startClient(["10.77.0.3"], in: stage)
        defer { second.terminate() }
        try await awaitList(of: vm, on: n2, from: n1, ipv4: 1)
        try await stage.shell.run("apus vm set \(vm.name) resetConnections=false")
        try await vm.waitUntil(within: 30) { try await tables(on: n1, in: stage) == 0 }
        try await crash()
        try await Task.sleep(for: .seconds(3))
        second.terminate()
        #expect(try await outcome(of: second).reset == 0)
    }
}
