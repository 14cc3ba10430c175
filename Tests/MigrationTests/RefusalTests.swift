import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension MigrationTests {
    /// Orders that cannot be carried out: each is refused with a sentence, and the machine does not notice.
    @Suite(.serialized)
    struct Refusals {
        @Test("To a node that is not there", .timeLimit(.minutes(4)))
        func noSuchNode() async throws {
            try await Self.refused(.notFound, "There is no node n9. Available nodes: n1, n2.") { $0.order(to: NodeName(unchecked: "n9")) }
        }

        @Test("To the node where it is", .timeLimit(.minutes(4)))
        func toItself() async throws {
            try await Self.refused(.refused, "web10 is already on n1. Specify another node with --to.") { $0.order(to: Stage.n1) }
        }

        @Test("Away from a node that it has left already", .timeLimit(.minutes(4)))
        func leftAlready() async throws {
            try await Self.refused(.refused, "web10 has already migrated from n2 to n1.") { machine in
                var order = machine.order(to: Stage.n2)
                order.source = Stage.n2
                return order
            }
        }

        @Test(
            "With numbers that make no sense", .timeLimit(.minutes(4)),
            arguments: [(0, nil), (600_001, nil), (300, 999_999)] as [(Int, UInt64?)])
        func numbers(blackout: Int, bandwidth: UInt64?) async throws {
            try await Self.refused(.invalid, bandwidth == nil ? "ms is out of range" : "too low to migrate a VM") {
                $0.order(to: Stage.n2, maxBlackout: blackout, bandwidth: bandwidth)
            }
        }

        @Test("While it is being moved; and that migration can be cancelled", .timeLimit(.minutes(4)))
        func twice() async throws {
            let stage = try Stage.get()
            let machine = stage.machine
            try await machine.bring(to: Stage.n1)
            let hold = try stage.hold("preparing", on: Stage.n1)
            defer { try? hold.release() }
            // At the very same moment: one of them wins.
            async let first = Self.answer(to: machine.order(to: Stage.n2), machine)
            async let second = Self.answer(to: machine.order(to: Stage.n2), machine)
            let answers = await [first, second]
            let accepted = answers.compactMap { try? $0.get() }
            try #require(accepted.count == 1, "\(answers)")
            for case .failure(let error) in answers { #expect(error.message.contains("is already being migrated"), "\(error)") }

            try await Self.refused(.refused, "is already being migrated") { $0.order(to: Stage.n2) }
            _ = try await machine.client().cancelMigration(of: machine.name)
            try hold.release()
            let record = try await machine.record(of: accepted[0], within: 20)
            #expect(record.outcome == .cancelled && record.owner == Stage.n1, "\(record)")
            #expect(record.message == "The migration was canceled. web10 runs on n1 as before.")
            let error = await #expect(throws: APIError.self) { try await machine.client().cancelMigration(of: machine.name) }
            #expect(error?.message == "web10 is not being migrated.")
            try await machine.quiet()
        }

        @Test("A migration is cancelled while memory moves", .timeLimit(.minutes(4)))
        func cancelled() async throws {
            try await Stage.get().withLinuxVM(number: 46) { machine in
                for kind in [MigrationKind.live, .quick] { try await cancel(kind, of: machine) }
            }
        }

        private func cancel(_ kind: MigrationKind, of machine: MovingMachine) async throws {
            try await machine.bring(to: Stage.n1)
            let before = try await machine.settle(within: 20)
            let process = try machine.processes(on: Stage.n1)
            try await RunWatcher.during(machine) {
                let migration = try await machine.start(machine.order(to: Stage.n2, kind, bandwidth: 100_000_000))
                try await machine.waitForMemory(of: migration)
                _ = try await machine.client().cancelMigration(of: machine.name)
                let record = try await machine.record(of: migration, within: 20)
                #expect(record.outcome == .cancelled && record.owner == Stage.n1 && record.isRunning, "\(record)")
                let after = try await machine.settle(within: 20)
                #expect(after == before)
                #expect(try machine.processes(on: Stage.n1) == process)
            }
        }

        @Test("A machine that is not running, or does not exist", .timeLimit(.minutes(4)))
        func notRunning() async throws {
            let stopped = try MovingMachine(number: 11)
            try await stopped.create()
            let error = await #expect(throws: APIError.self) { try await stopped.start(stopped.order(to: Stage.n2)) }
            #expect(
                error?.code == .refused && error?.message == "web11 is not running (stopped). Start it, or move it with: apus vm move web11"
            )
            try await stopped.delete()
            let none = await #expect(throws: APIError.self) { try await stopped.start(stopped.order(to: Stage.n2)) }
            #expect(none?.code == .notFound && none?.message == "There is no VM web11. See: apus vm list")
        }

        @Test("The destination lacks the bridge", .timeLimit(.minutes(4)))
        func noBridge() async throws {
            let n2 = try Stage.get().lab.node("n2")
            try await Self.refused(.refused, "n2 has no bridge br0. Create the bridge and connect it to the same network.") {
                let renamed = try await n2.exec(["sh", "-c", "ip link set br0 down && ip link set br0 name br9"])
                #expect(renamed.isSuccess, "\(renamed)")
                return $0.order(to: Stage.n2)
            } afterwards: {
                let renamed = try await n2.exec(["sh", "-c", "ip link set br9 name br0 && ip link set br0 up"])
                #expect(renamed.isSuccess, "\(renamed)")
            }
        }

        @Test("A plan says no where the order does, with the same words", .timeLimit(.minutes(4)))
        func planned() async throws {
            let stage = try Stage.get()
            var machine = MovingMachine(stage, number: 21)
            // Only n1 has the file that it boots from: each node has a folder /run/apus of its own.
            let copy = try stage.node(Stage.n1).runtimeFolder + "/vmlinuz"
            try FileManager.default.copyItem(atPath: try await MinimalGuest.build(stage.lab.tools).kernel, toPath: copy)
            let path = "/run/apus/vmlinuz"
            machine.change = { $0.firmware = .kernel(path: path, initrd: nil, commandLine: "console=ttyS0") }
            try await machine.create()
            _ = try await machine.client().startMachine(machine.name)
            let plan = try await machine.client().planMigration(machine.order(to: Stage.n2))
            #expect(plan.refusals.count == 1 && plan.refusals[0].hasPrefix("n2 has no file \(path), which web21 boots from."), "\(plan)")
            let error = await #expect(throws: APIError.self) { try await machine.start(machine.order(to: Stage.n2)) }
            #expect(error?.code == .refused && error?.message == plan.refusals.first, "\(String(describing: error))")
            for order in [machine.order(to: Stage.n2, maxBlackout: 0), machine.order(to: Stage.n2, bandwidth: 1)] {
                let planned = await #expect(throws: APIError.self) { try await machine.client().planMigration(order) }
                let ordered = await #expect(throws: APIError.self) { try await machine.client().startMigration(order) }
                #expect(planned == ordered)
            }
            try await machine.delete()
            try FileManager.default.removeItem(atPath: copy)
        }

        @Test("The destination does not reach the SAN", .timeLimit(.minutes(4)))
        func noDisk() async throws {
            let n2 = try Stage.get().lab.node("n2")
            try await Self.refused(.refused, "n2 cannot access shared disk") { machine in
                try await n2.cut(.storage)
                try await expectEventually(within: 45, every: 200) {
                    try await machine.client().nodes().first { $0.name == Stage.n2 }?.facts?.disks == []
                }
                return machine.order(to: Stage.n2)
            } afterwards: {
                try await n2.restore(.storage)
            }
        }

        @Test(
            "The destination's QEMU cannot build the machine", .timeLimit(.minutes(4)),
            arguments: [
                ("Nehalem", "n2 cannot run CPU model Nehalem with"), ("pc-q35-7.2", "on n2 does not support machine type pc-q35-7.2."),
            ])
        func otherQEMU(offer: String, sentence: String) async throws {
            let n2 = try Stage.get().lab.node("n2")
            // What QEMU was found to offer is kept until another QEMU is installed; here it is made to be less.
            let file = n2.stateFolder + "/qemu-facts.json"
            let facts = try String(contentsOfFile: file, encoding: .utf8)
            try await Self.refused(.refused, sentence) { machine in
                let fewer = facts.replacingOccurrences(of: "\"\(offer)\"", with: "\"another\"")
                try #require(fewer != facts)
                try fewer.write(toFile: file, atomically: false, encoding: .utf8)
                #expect(n2.signal(SIGTERM, processesNamed: "apusd") == 1)
                try await expectEventually(within: 60, every: 100) {
                    guard let facts = try? await machine.client(Stage.n2).facts() else { return false }
                    return !facts.cpuModels.contains(offer) && !facts.machineTypes.contains(offer)
                }
                try await machine.quiet()
                return machine.order(to: Stage.n2)
            } afterwards: {
                try facts.write(toFile: file, atomically: false, encoding: .utf8)
                n2.signal(SIGTERM, processesNamed: "apusd")
                try await Stage.get().machine.quiet()
            }
        }

        @Test("The destination has not the memory", .timeLimit(.minutes(4)))
        func noMemory() async throws {
            let n2 = try Stage.get().node(Stage.n2)
            func run(_ script: String) async throws { try await n2.check(["sh", "-ec", script]) }
            try await Self.refused(.refused, "MiB of memory free, but web10 needs 256 MiB and 128 MiB are reserved") { machine in
                // The node has its own mount namespace, so the result does not depend on the host's free memory.
                try await run("sed 's/^MemAvailable:.*/MemAvailable: 102400 kB/' /proc/meminfo >/run/meminfo")
                try await run("mount --bind /run/meminfo /proc/meminfo")
                try #require(try await eventually(within: 60) { try await machine.client(Stage.n2).facts().memoryAvailableMiB <= 100 })
                return machine.order(to: Stage.n2)
            } afterwards: {
                try await run("umount --lazy /proc/meminfo")
            }
        }

        @Test("The destination is powered off", .timeLimit(.minutes(4)))
        func powerless() async throws {
            let stage = try Stage.get()
            let n2 = try stage.lab.node("n2")
            try await Self.refused(.unreachable, "Cannot migrate web10 because n2 does not respond") {
                try await n2.powerOff()
                // It was there a moment ago: first the cluster notices.
                let client = try stage.client(of: Stage.n1)
                try await expectEventually(within: 45, every: 200) {
                    guard let status = try? await client.clusterStatus() else { return false }
                    return status.isOpen && status.nodes.contains { $0.name == Stage.n2 && !$0.isPresent }
                }
                return $0.order(to: Stage.n2)
            } afterwards: {
                try await n2.powerOn()
                try await stage.machine.quiet()
            }
        }

        private static func answer(to order: MigrationOrder, _ machine: MovingMachine) async -> Result<MigrationStatus, APIError> {
            do throws(APIError) {
                return .success(try await NodeClient(socketPath: machine.lab.nodes[0].apiSocket).startMigration(order))
            } catch {
                return .failure(error)
            }
        }

        /// The machine, on n1, is ordered away, which is refused; afterwards all is as before.
        private static func refused(
            _ code: APIError.Code, _ sentence: String, _ prepare: (MovingMachine) async throws -> MigrationOrder,
            afterwards: () async throws -> Void = {}
        ) async throws {
            let machine = try Stage.get().machine
            let isBusy = try await machine.client().ownMigrations().contains { $0.record == nil }
            if !isBusy { try await machine.bring(to: Stage.n1) }
            let epoch = try await machine.client().machine(machine.name).epoch
            let process = try machine.processes(on: Stage.n1)
            try await withCleanup {
                let order = try await prepare(machine)
                let error = await #expect(throws: APIError.self) { try await machine.client().startMigration(order) }
                #expect(error?.code == code && error?.message.contains(sentence) == true, "\(String(describing: error))")
                #expect(try await machine.answers(within: 5))
                #expect(try machine.processes(on: Stage.n1) == process)
                #expect(try machine.processes(on: Stage.n2).isEmpty)
                let status = try await machine.client().machine(machine.name)
                #expect(status.epoch == epoch && status.owner == Stage.n1, "\(status)")
            } cleanup: {
                try await afterwards()
            }
        }
    }
}
