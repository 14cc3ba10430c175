import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension MigrationTests {
    /// Guests that stand still, or end by themselves, in the wrong moment.
    @Suite(.serialized)
    struct Standstill {
        @Test("A guest whose disk refused writes goes on by itself when they are taken again, and nothing is lost", .timeLimit(.minutes(4)))
        func refusedWrites() async throws {
            let stage = try Stage.get()
            let array = MoodyArray(stage, node: Stage.n1)
            let machine = MovingMachine(stage, number: 19)
            try await array.during {
                try await machine.whileThere { before in
                    let process = try machine.processes(on: Stage.n1)
                    let written = try await machine.journal(boots: 1).last
                    try #require(written > 0)
                    // What writes: WRITE(10), WRITE(16), and both with verification.
                    try await array.refuse("2a,8a,aa,2e,8e")
                    #expect(try await eventually(within: 60) { await machine.status(on: Stage.n1)?.state == .ioError })
                    let error = await #expect(throws: APIError.self) { try await machine.client().startMachine(machine.name) }
                    #expect(error?.message.contains("still returns I/O errors") == true, "\(String(describing: error))")
                    try await array.refuse(MoodyArray.nothing)
                    let after = try await machine.settle(within: 60)
                    #expect(after == before)
                    #expect(try machine.processes(on: Stage.n1) == process)
                    #expect(try await eventually(within: 60, every: 200) { try await machine.journal().last > written + 10 })
                    let journal = try await machine.journal()
                    #expect(journal.good && journal.boots == 1, "\(journal)")
                }
            }
        }

        @Test("A guest that switches itself off while it is copied is stopped, and can be started", .timeLimit(.minutes(4)))
        func offWhileCopied() async throws {
            let machine = try MovingMachine(number: 20, guest: .linux)
            try await machine.whileThere { _ in
                // Slow enough that it is still being copied when the guest has heard.
                let migration = try await machine.start(machine.order(to: Stage.n2, bandwidth: 8_000_000))
                try await machine.waitForMemory(of: migration)
                try await machine.powerItselfOff(on: Stage.n1)
                let record = try await machine.record(of: migration, within: 30)
                #expect(record.outcome == .failed && record.owner == Stage.n1 && !record.isRunning, "\(record)")
                #expect(record.message.contains("web20 shut down during the migration. web20 is stopped on n1."), "\(record)")
                #expect(try await eventually(within: 60) { try await machine.client().machine(machine.name).state == .stopped })
                #expect(try Stage.nodes.allSatisfy { try machine.processes(on: $0).isEmpty })
                try await machine.boot()
            }
        }

        @Test(
            "A service that is stopped during a move claims nothing; the next one tells how it ended", .timeLimit(.minutes(4)),
            arguments: [Moment.firstPass, .committing])
        func serviceStops(moment: Moment) async throws {
            let stage = try Stage.get()
            // The first pass of the minimal guest is too short to be interrupted.
            if moment == .firstPass {
                try await stage.withLinuxVM(number: 48) { try await stopService(at: moment, moving: $0, on: stage) }
            } else {
                try await stopService(at: moment, moving: stage.machine, on: stage)
            }
        }

        private func stopService(at moment: Moment, moving machine: MovingMachine, on stage: Stage) async throws {
            try await machine.bring(to: Stage.n1)
            let held = try moment.held.map { try stage.hold($0, on: Stage.n1) }
            defer { try? held?.release() }
            let migration = try await machine.start(machine.order(to: Stage.n2, bandwidth: moment == .firstPass ? 50_000_000 : nil))
            try await machine.wait(for: moment.phase, of: migration)
            #expect(try stage.node(Stage.n1).signal(SIGTERM, processesNamed: "apusd") == 1)
            let record = try await machine.record(of: migration, within: 60)
            let place = try await machine.settle(within: 60)
            #expect(record.owner == place.node && record.isRunning, "\(record)")
            #expect(["runs", "is running"].contains { record.message.contains("\(machine.name) \($0) on \(place.node)") }, "\(record)")
            #expect((record.outcome == .completed) == (place.node == Stage.n2), "\(record)")
            try await machine.quiet()
        }
    }
}

/// The lab's SAN as one node sees it through a relay, which refuses what it is told to.
private final class MoodyArray {
    /// An operation code that nobody sends.
    static let nothing = "ff"
    private static let (own, relayed) = ("10.72.0.254:3260", "10.72.0.254:3261")
    private let stage: Stage
    private let node: NodeName
    private var relay: RunningCommand?

    init(_ stage: Stage, node: NodeName) {
        self.stage = stage
        self.node = node
    }

    func during(_ body: () async throws -> Void) async throws {
        try await refuse(Self.nothing)
        try await withCleanup {
            try await turn(from: Self.own, to: Self.relayed)
            try await body()
        } cleanup: {
            try await turn(from: Self.relayed, to: Self.own)
            relay?.terminate()
        }
    }

    /// Connections are made anew, and none of them knows these SCSI commands.
    func refuse(_ codes: String) async throws {
        if let relay {
            relay.terminate()
            _ = try await relay.result()
        }
        relay = try stage.lab.san.start([stage.lab.tools.client, "relay", "--to", "10.72.0.254", "--refuse", codes])
    }

    /// Lets the node find the SAN somewhere else, and waits until it does.
    private func turn(from old: String, to new: String) async throws {
        try await stage.node(node).reconfigure { $0.replacing(old, with: new) }
        try await stage.machine.quiet()
    }
}
