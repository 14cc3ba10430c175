import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension MigrationTests {
    /// Machines outlive the service, and what happens to them without it is seen when it is back.
    @Suite(.serialized)
    struct Adoption {
        @Test("The service ends and the machine does not notice", .timeLimit(.minutes(4)), arguments: TestPart.of([SIGKILL, SIGTERM]))
        func restart(signal: Int32) async throws {
            let stage = try Stage.get()
            let machine = stage.machine
            let before = try await machine.ready()
            let process = try machine.processes(on: before.node)
            try await RunWatcher.during(machine) {
                let command = ["udp", machine.address.v4, "--interval-ms", "20"] + ProbeLimit.arguments
                let probe = try Probe(stage.lab, command, as: CounterReport.self)
                try await Task.sleep(for: .milliseconds(300))
                let service = try stage.node(before.node).member.processes(named: "apusd")
                #expect(try stage.node(before.node).signal(signal, processesNamed: "apusd") == 1)
                try await expectEventually(within: 60) {
                    let now = try stage.node(before.node).member.processes(named: "apusd")
                    return !now.isEmpty && now != service
                }
                let after = try await machine.settle(within: 30)
                let seen = try await probe.end()
                #expect(after == before)
                #expect(try machine.processes(on: after.node) == process)
                #expect(seen.lost == 0 && seen.duplicated == 0, "\(seen)")
            }
            try await machine.quiet()
        }

        @Test(
            "A machine whose QEMU dies is booted again, or left, as its policy says", .timeLimit(.minutes(4)),
            arguments: TestPart.of(CrashPolicy.allCases, standard: { $0 == .restart }))
        func crash(policy: CrashPolicy) async throws {
            let machine = try MovingMachine(number: 13, onCrash: policy)
            try await machine.whileThere { before in
                let process = try #require(try machine.processes(on: before.node).first)
                _ = try await machine.journal(boots: 1)
                #expect(kill(process, SIGKILL) == 0)
                switch policy {
                case .restart:
                    try await expectEventually(within: 60) { await machine.status(on: before.node)?.processID != process }
                    let after = try await machine.settle(within: MovingMachine.bootSeconds)
                    #expect(after == before)
                case .stop:
                    try await machine.waitUntil(within: 60) { await machine.status(on: before.node)?.state == .crashed }
                    #expect(try machine.processes(on: before.node).isEmpty)
                    // The operator has looked at it.
                    try await machine.boot()
                }
                let journal = try await machine.journal(boots: 2)
                #expect(journal.good && journal.boots == 2, "\(journal)")
            }
        }

        @Test("A guest that powers itself off is stopped, and stays so", .timeLimit(.minutes(4)))
        func shutdown() async throws {
            let machine = try MovingMachine(number: 14, guest: .linux)
            try await machine.whileThere { place in
                try await machine.powerItselfOff(on: place.node)
                try await machine.waitUntil(within: 60) { try await machine.client().machine(machine.name).state == .stopped }
                #expect(try machine.processes(on: place.node).isEmpty)
            }
        }
    }
}
