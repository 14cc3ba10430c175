import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension MigrationTests {
    /// Guests that hang, with the devices that tell of it.
    @Suite(.serialized)
    struct Crashes {
        @Test(
            "A guest that hangs is booted again, also when nobody heard of it; one that only stands still for long is not",
            .timeLimit(.minutes(4)))
        func restart() async throws {
            let stage = try Stage.get()
            let machine = MovingMachine(stage, number: 21, guest: .linux)
            try await machine.whileThere { first in
                let process = try #require(try machine.processes(on: first.node).first)
                let socket = try machine.folder(on: first.node) + "/agent.sock"
                let permissions = try FileManager.default.attributesOfItem(atPath: socket)[.posixPermissions] as? Int
                #expect(permissions.map { $0 & 0o077 } == 0, "others can reach the guest's agent")

                try await machine.type("/apus/watchdog 3 &", on: first.node)
                try await machine.console(on: first.node).wait(for: "WATCHDOG 3")
                // It stands still for longer than the watchdog waits, and nobody feeds it meanwhile.
                let slowly = try await machine.start(
                    machine.order(to: other(first.node), .quick, bandwidth: 100_000_000, compression: false))
                let moved = try await machine.record(of: slowly, within: 60)
                #expect(moved.outcome == .completed && (moved.blackoutMilliseconds ?? 0) > 4_000, "\(moved)")
                let there = try await machine.settle(within: 20)
                try await Task.sleep(for: .seconds(2))
                #expect(try await machine.journal().boots == 1)

                let before = try await machine.client().machine(machine.name).processID
                try await machine.type("killall watchdog", on: there.node)
                var states: Set<VMRunState> = []
                let isNew = try await eventually(within: 30) {
                    let now = try await machine.client().machine(machine.name)
                    states.insert(now.state)
                    return now.processID != nil && now.processID != before
                }
                // Whoever reads "stopped" starts it, and hears that it runs.
                #expect(isNew && !states.contains(.stopped), "\(states)")
                #expect(try await machine.journal(boots: 2).boots == 2)
                _ = try await machine.settle(within: MovingMachine.bootSeconds)

                try await machine.type("sleep 1; echo c >/proc/sysrq-trigger", on: there.node)
                #expect(try stage.node(there.node).signal(SIGKILL, processesNamed: "apusd") == 1)
                let journal = try await machine.journal(boots: 3)
                #expect(journal.good && journal.boots == 3, "\(journal)")
                #expect(try await machine.settle(within: MovingMachine.bootSeconds).node == there.node)
                #expect(try !machine.processes(on: there.node).contains(process))
                let told = try await machine.client().events(after: 0).map(\.sentence)
                for why in ["watchdog", "guest-panicked"] {
                    #expect(told.contains { $0.hasPrefix("\(machine.name) restarted on") && $0.contains(why) }, "\(told)")
                }
            }
            try await machine.quiet()
        }

        @Test(
            "A guest that panics stays as it is, if its policy says so; an agent shuts down one that ignores the power button",
            .timeLimit(.minutes(4)))
        func stop() async throws {
            let machine = try MovingMachine(number: 22, guest: .linux, onCrash: .stop)
            try await machine.whileThere { place in
                let processes = try machine.processes(on: place.node)
                try await machine.type("echo c >/proc/sysrq-trigger", on: place.node)
                try await machine.waitUntil(within: 60) { await machine.status(on: place.node)?.state == .crashed }
                let note = try #require(await machine.status(on: place.node)?.note)
                #expect(note.contains("guest-panicked") && note.contains("apus vm start \(machine.name)"), "\(note)")
                try await expectEventually(within: 60) { try await machine.client().events(after: 0).contains { $0.cause == note } }
                #expect(try machine.processes(on: place.node) == processes)

                // The operator has looked at it.
                try await machine.boot()
                try await machine.type("killall power", on: place.node)
                let console = try machine.console(on: place.node)
                #expect(try await machine.client().stopMachine(machine.name, force: false).state == .stopped)
                #expect(console.text.contains("AGENT"), "\(console.text.suffix(300))")
            }
        }
    }
}
