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
                let slowly = try await machine.start(machine.order(to: other(first.node), .quick, bandwidth: 100_000_000))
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

        @Test("A machine that an older version booted moves as it is, and gets all devices at its next start", .timeLimit(.minutes(4)))
        func olderLayout() async throws {
            let stage = try Stage.get()
            var older = MovingMachine(stage, number: 23)
            older.change = { $0.pciLayout = .rootPorts }
            let machine = older
            try await machine.whileThere { place in
                try await bootAsBefore(machine, stage, on: place.node)
                _ = try await machine.settle(within: MovingMachine.bootSeconds)
                #expect(try machine.processes(on: place.node).map(MovingMachine.isWatched) == [false])
                let moved = try await machine.migrate(to: other(place.node))
                #expect(moved.outcome == .completed, "\(moved.message)")
                let there = try await machine.settle(within: 20)
                #expect(try machine.processes(on: there.node).map(MovingMachine.isWatched) == [false])

                _ = try await machine.client().stopMachine(machine.name, force: true)
                _ = try await machine.client().startMachine(machine.name)
                #expect(try machine.processes(on: there.node).map(MovingMachine.isWatched) == [true])
                try await machine.checkJournal()
            }
            try await machine.quiet()
        }

        /// Puts a QEMU with the devices of older versions in the place of the machine's, while the service does not look.
        private func bootAsBefore(_ machine: MovingMachine, _ stage: Stage, on node: NodeName) async throws {
            let process = try #require(try machine.processes(on: node).first)
            let all = MovingMachine.arguments(of: process)
            var words: [String] = []
            for word in all {
                // A port with no device behind it is for one that may come.
                let port = word.firstMatch(of: /"pcie-root-port","id":"([^"]*)"/)?.1
                let isFree = port.map { port in !all.contains { $0.contains("\"bus\":\"\(port)\"") } } == true
                let newDevices = ["panic=pause", "agent", "channels", "pvpanic", "i6300esb", ".disable_s", "balloon", "vmgenid"]
                let isNew = isFree || newDevices.contains { word.contains($0) }
                let older = word.replacing(/,"(num-queues|rx_queue_size|queue_reset)":\w+/, with: "")
                // The option's name goes with it.
                if isNew { words.removeLast() } else { words.append(older) }
            }
            #expect(words.count == all.count - 44)
            let starting = """
                cd "$0" && umask 077
                setsid \(LabNode.commonUser) "$@" </dev/null >/dev/null 2>&1 &
                sleep 0.5
                echo "$! $(cut -d ' ' -f 22 /proc/$!/stat)" >pid
                """
            try #require(try stage.node(node).signal(SIGSTOP, processesNamed: "apusd") == 1)
            #expect(kill(process, SIGKILL) == 0)
            try await stage.node(node).giveToCommonUser(machine.name, machine.id)
            let started = try await stage.node(node).exec(["sh", "-c", starting, "/run/apus/machines/\(machine.name)"] + words)
            #expect(try stage.node(node).signal(SIGKILL, processesNamed: "apusd") == 1)
            #expect(started.isSuccess, "\(started)")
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
