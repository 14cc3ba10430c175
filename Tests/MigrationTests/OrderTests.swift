import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension MigrationTests {
    /// Several administrators at once: one thing at a time happens to a machine, and each is told what is so.
    @Suite(.serialized)
    struct Orders {
        @Test("Two starts at once: one starts it, the other changes nothing", .timeLimit(.minutes(4)))
        func twoStarts() async throws {
            let machine = try MovingMachine(number: 15)
            try await machine.createWithoutGuest()
            // At both nodes, and twice at one of them.
            let answers = await Self.atOnce([Stage.n1, Stage.n1, Stage.n2]) { try await machine.client($0).startMachine(machine.name) }
            #expect(answers.count { $0 == nil } == 1, "\(answers)")
            #expect(answers.compactMap(\.self).allSatisfy { $0.message == "web15 is already running." }, "\(answers)")
            #expect(try machine.processes(on: Stage.n1).count == 1)
            // What a node notes as not to run is ended when it is looked at next.
            #expect(try Self.isToRun(machine))
            try await machine.delete()
        }

        @Test("A stop by force overtakes one that waits for the guest, and both succeed", .timeLimit(.minutes(4)))
        func forceOvertakes() async throws {
            let machine = try MovingMachine(number: 16)
            try await machine.createWithoutGuest()
            // Its firmware knows of no power button, so the first stop would fail after a minute.
            _ = try await machine.client().startMachine(machine.name)
            async let patient = Self.answer { try await machine.client().stopMachine(machine.name, force: false) }
            try await Task.sleep(for: .milliseconds(500))
            let starting = await Self.answer { try await machine.client(Stage.n2).stopMachine(machine.name, force: true) }
            #expect(starting == nil, "\(String(describing: starting))")
            let first = await patient
            #expect(first == nil, "\(String(describing: first))")
            #expect(try machine.processes(on: Stage.n1).isEmpty)
            #expect(try await machine.client().machine(machine.name).state == .stopped)
            try await machine.client().deleteMachine(machine.name)
        }

        @Test("Starts, stops and moves at the same time end in one state that all agree on", .timeLimit(.minutes(4)))
        func mixed() async throws {
            let machine = try MovingMachine(number: 17)
            try await machine.createWithoutGuest()
            for _ in 0..<3 {
                async let started = Self.atOnce(Stage.nodes) { try await machine.client($0).startMachine(machine.name) }
                async let stopped = Self.atOnce(Stage.nodes) { try await machine.client($0).stopMachine(machine.name, force: true) }
                async let moved = Self.answer { try await machine.client().startMigration(machine.order(to: Stage.n2)) }
                let answers = await (started, stopped, moved)
                try await machine.quiet()
                let state = try await machine.client().machine(machine.name)
                // One that has moved leaves its old QEMU for as long as frames may arrive there.
                var processes: [Int32] = []
                try await expectEventually(within: 60, "\(state.state) \(processes) \(answers)") {
                    processes = try Stage.nodes.flatMap { try machine.processes(on: $0) }
                    return processes.count == (state.state == .stopped ? 0 : 1)
                }
                guard let owner = state.owner else { throw Unexpected(await machine.story()) }
                #expect(try Self.isToRun(machine, on: owner) == (state.state != .stopped), "\(answers)")
                if state.state != .stopped { _ = try await machine.client().stopMachine(machine.name, force: true) }
            }
            try await machine.client().deleteMachine(machine.name)
        }

        @Test(
            "A machine whose QEMU cannot be killed is not stopped before that is gone", .timeLimit(.minutes(4)),
            .enabled(if: Freezer.isThere, "Needs the freezer of control groups version 1."))
        func unkillable() async throws {
            let machine = try MovingMachine(number: 18)
            try await machine.createWithoutGuest()
            _ = try await machine.client().startMachine(machine.name)
            let process = try #require(try machine.processes(on: Stage.n1).first)
            let freezer = try Freezer(process)
            defer { freezer.thaw() }
            let refusal = await Self.answer { try await machine.client().stopMachine(machine.name, force: true) }
            #expect(refusal?.message.contains("Process \(process) still exists") == true, "\(String(describing: refusal))")
            // Its disk must not be given away while it may write.
            let kept = await Self.answer { try await machine.client().deleteMachine(machine.name) }
            #expect(kept?.code == .refused, "\(String(describing: kept))")
            let again = await Self.answer { try await machine.client().startMachine(machine.name) }
            #expect(again?.code == .refused, "\(String(describing: again))")
            #expect(try await machine.client().machine(machine.name).processID == process)
            freezer.thaw()
            #expect(try await eventually(within: 60) { try await machine.client().machine(machine.name).state == .stopped })
            try await machine.client().deleteMachine(machine.name)
        }

        @Test("Machines that leave a node at the same time keep to one bandwidth", .timeLimit(.minutes(4)))
        func sharedBandwidth() async throws {
            let stage = try Stage.get()
            let machines = [19, 20].map { MovingMachine(stage, number: $0, guest: .linux) }
            // Both guests boot first. One that has just started uses so little memory that its migration ends too early.
            try await machines[0].whileThere { _ in try await machines[1].whileThere { _ in try await checkSharedBandwidth(of: machines) } }
        }

        private func checkSharedBandwidth(of machines: [MovingMachine]) async throws {
            var migrations: [MigrationStatus] = []
            for machine in machines {
                migrations.append(try await machine.start(machine.order(to: Stage.n2, bandwidth: 8_000_000)))
            }
            for (machine, migration) in zip(machines, migrations) { try await machine.wait(for: .transferring, of: migration) }
            func sent() async throws -> UInt64 {
                try await machines[0].client().ownMigrations().filter { $0.record == nil }.reduce(0) { $0 + $1.progress.transferredBytes }
            }
            // The first one hears of the second a moment after that has begun.
            try await Task.sleep(for: .milliseconds(500))
            let (began, before) = (ContinuousClock.now, try await sent())
            try await Task.sleep(for: .seconds(2))
            #expect(try await eventually(within: 60) { try await sent() >= before + 400_000 })
            // A slow host can only lower this rate.
            let bytesPerSecond = Double(try await sent() - before) / ((ContinuousClock.now - began) / .seconds(1))
            #expect(bytesPerSecond <= 1_250_000, "1 MB/s was allowed to both")
            for machine in machines { _ = try await machine.client().cancelMigration(of: machine.name) }
            for machine in machines { try await machine.quiet() }
        }

        /// Whether the node means to run it, also after a restart.
        private static func isToRun(_ machine: MovingMachine, on node: NodeName = Stage.n1) throws -> Bool {
            struct Stored: Decodable { var shouldRun: Bool }
            let file = try Stage.get().node(node).stateFolder + "/machines/\(machine.name).json"
            return try JSONDecoder().decode(Stored.self, from: Data(contentsOf: URL(filePath: file))).shouldRun
        }

        /// - Returns: nil for each that succeeded.
        private static func atOnce(
            _ nodes: [NodeName], _ order: @escaping @Sendable (NodeName) async throws -> VMStatus
        ) async -> [APIError?] {
            await withTaskGroup(of: APIError?.self) { group in
                for node in nodes { group.addTask { await answer { try await order(node) } } }
                return await group.reduce(into: []) { $0.append($1) }
            }
        }

        private static func answer<Reply>(_ order: @Sendable () async throws -> Reply) async -> APIError? {
            do { _ = try await order() } catch { return error as? APIError ?? APIError(.failed, "\(error)") }
            return nil
        }
    }
}

/// Holds a process as a disk that does not answer would: no signal reaches it, not even the last one.
private struct Freezer {
    private static let root = "/sys/fs/cgroup/freezer"
    static var isThere: Bool { access(root + "/cgroup.procs", W_OK) == 0 }
    private let folder: String

    init(_ process: Int32) throws {
        folder = Self.root + "/apus-\(process)"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        try "\(process)".write(toFile: folder + "/cgroup.procs", atomically: false, encoding: .utf8)
        try "FROZEN".write(toFile: folder + "/freezer.state", atomically: false, encoding: .utf8)
    }

    func thaw() {
        try? "THAWED".write(toFile: folder + "/freezer.state", atomically: false, encoding: .utf8)
        rmdir(folder)
    }
}
