import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

extension MachineTests {
    @Test("The guest's report and the VM's limits survive a migration and a restart of the service", .timeLimit(.minutes(6)))
    func guestReportAndLimits() async throws {
        try await MachinesTrait.get().withLinuxVM(number: 4) { machine in
            let (source, destination) = (ClusterStage.n1, ClusterStage.n2)
            try await machine.bring(to: source)
            let unlimited = try await machine.client(source).machine(machine.name).machine.definition
            let first = try await machine.guestReport(after: .distantPast)
            #expect(first.addresses(of: unlimited).map(\.description) == ["10.77.0.4/16"])
            #expect(
                first.hostName == "lab-guest" && first.operatingSystem == "Apus lab guest" && first.fileSystems.map(\.mountPoint) == ["/"])
            let startedAt = try #require(first.startedAt)
            let metrics = try await machine.client(source).call(Endpoints.metrics).text
            #expect(metrics.contains("\napus_machine_guest_memory_used_bytes{") && metrics.contains(#"mountpoint="/""#))

            var limited = unlimited
            (limited.disks[0].iopsLimit, limited.disks[0].bytesPerSecondLimit) = (200, 2 << 20)
            limited.interfaces[0].bitsPerSecondLimit = 8_000_000
            _ = try await machine.client(source).changeMachine(machine.name, ChangeMachineRequest(definition: limited, basis: unlimited))
            let expected = [#""bps": 2097152"#, #""iops": 200"#, "over 1000000 bytes", "over 1000000 bytes"]
            #expect(try await machine.activeLimits(on: source) == expected)

            try await machine.bring(to: destination)
            #expect(try await machine.activeLimits(on: destination) == expected)
            #expect(await machine.seen(from: source)?.guest?.interfaces == first.interfaces)

            try machine.stage.signal(destination, SIGKILL, "apusd")
            let later = try await machine.guestReport(after: Date())
            #expect(abs(try #require(later.startedAt).timeIntervalSince(startedAt)) <= 1)
            #expect(try await machine.activeLimits(on: destination) == expected)

            try await machine.makeWhole()
            _ = try await machine.client(source).changeMachine(machine.name, ChangeMachineRequest(definition: unlimited, basis: limited))
            #expect(try await machine.activeLimits(on: destination).isEmpty)
            #expect(try await machine.journal().good)
        }
    }

    @Test("A VM that is reset after a migration keeps its QEMU, and its uptime restarts", .timeLimit(.minutes(5)))
    func rebootAfterMigration() async throws {
        try await MachinesTrait.get().withLinuxVM(number: 5) { machine in
            for node in ClusterStage.nodes { try await machine.bring(to: node) }
            let node = try await machine.settle().node
            let processes = try machine.processes(on: node)
            let startedAt = try #require(await machine.seen(from: node)?.guest?.startedAt)
            _ = try await machine.client(node).call(Endpoints.resetMachine, machine.name)
            try #require(try await eventually(within: 120, every: 500) { try machine.bootCount(on: node) > 0 })
            #expect(try machine.processes(on: node) == processes)
            let report = try await machine.guestReport(after: Date())
            #expect(try #require(report.startedAt) > startedAt)
        }
    }
}

extension GuestMachine {
    /// Waits for a complete report from the agent and the balloon.
    fileprivate func guestReport(after date: Date) async throws -> GuestInfo {
        var report = GuestInfo()
        try await requireEventually(within: 120, every: 500, "\(report)") {
            report = await seen(from: ClusterStage.n1)?.guest ?? GuestInfo()
            return report.reportedAt ?? date > date && report.memory != nil && !report.interfaces.isEmpty && !report.fileSystems.isEmpty
        }
        return report
    }

    fileprivate func activeLimits(on node: NodeName) async throws -> [String] { try await stage.node(node).activeLimits(of: name) }
}
