import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension MigrationTests {
    /// Goal: what the guest has written is at the destination, each byte of it.
    ///
    /// Method: a guest writes a count to a handful of pages without pause and checks each before it writes it again, while other pages
    /// keep the migration busy for several passes. Between two passes is where QEMU's TCG loses writes
    /// (Docs/decisions/0016-tcg-loses-writes.md). `MigratedMemoryTests` detects that fault reliably. Some moves follow on a
    /// transfer that was interrupted in its first pass.
    @Suite(.serialized)
    struct Memory {
        @Test("Nothing that the guest wrote is lost in passes, nor after an interruption", .timeLimit(.minutes(4)))
        func checkedMemory() async throws {
            let stage = try Stage.get()
            let machine = MovingMachine(stage, number: 16, guest: .linux)
            // What hides a lost write is that the processor forgets its translations. So no journal, each of whose writes switches to
            // another process, and no page table isolation, with which every interrupt does it (Nehalem has it otherwise).
            try await stage.lab.guest().makeImage(
                at: stage.lab.node("n1").runtimeFolder + "/memory.img", options: ["pti=off", "apus.memory=64:24:16"])
            try await stage.machine.quiet()
            try await machine.whileThere(image: "/run/apus/memory.img") { _ in
                try await machine.expectGoodMemory(on: Stage.n1)
                var passes: [Int] = []
                for round in 0..<4 {
                    let source = round.isMultiple(of: 2) ? Stage.n1 : Stage.n2
                    if round >= 2 {
                        let interrupted = try await machine.start(machine.order(to: other(source), bandwidth: 80_000_000))
                        try await machine.wait(for: .transferring, of: interrupted)
                        try await machine.waitForMemory(of: interrupted)
                        _ = try await machine.client(source).cancelMigration(of: machine.name)
                        let record = try await machine.record(of: interrupted, within: 20)
                        try #require(record.outcome == .cancelled, "\(record)")
                        try await machine.quiet()
                    }
                    // Twice what the guest changes: several passes. The pause may be long enough for all that it changes, so that
                    // a slow link does not end the move; each pass allows twice as much as the one before.
                    let order = machine.order(
                        to: other(source), maxBlackout: 2000, bandwidth: 320_000_000, autoConverge: false, compression: false)
                    let record = try await machine.record(of: machine.start(order), within: 60)
                    try #require(record.outcome == .completed, "\(record)")
                    passes.append(record.passes)
                    try await machine.expectGoodMemory(on: other(source))
                }
                // One to begin with, one for each pass that is not the last: what QEMU loses is lost in a second pass that is not.
                #expect(passes.contains { $0 >= 4 }, "Too few passes to lose anything: \(passes)")
                // Over a link that carries half of what it changes it gets there only compressed, and is whole then, too.
                let order = machine.order(to: Stage.n2, bandwidth: 64_000_000, autoConverge: false)
                let record = try await machine.record(of: machine.start(order), within: 90)
                try #require(record.outcome == .completed, "\(record)")
                try await machine.expectGoodMemory(on: Stage.n2)
                try await machine.quiet()
            }
        }

        @Test("A compressed stream keeps the memory intact in a live, a quick and a post-copy migration", .timeLimit(.minutes(6)))
        func compressed() async throws {
            let stage = try Stage.get()
            let machine = MovingMachine(stage, number: 49, guest: .linux)
            try await stage.lab.guest().makeImage(
                at: stage.lab.node("n1").runtimeFolder + "/compressed.img", options: ["pti=off", "apus.memory=64:24:4"])
            try await stage.machine.quiet()
            try await machine.whileThere(image: "/run/apus/compressed.img") { _ in
                try await machine.expectGoodMemory(on: Stage.n1)
                let live = machine.order(to: Stage.n2, bandwidth: 100_000_000)
                let plan = try await machine.client().planMigration(live)
                #expect(try #require(plan.compressedBytes) < plan.memoryBytes, "\(plan)")
                try await machine.expectCompressedMigration(live)
                try await stage.lab.limit(to: BitRate("100Mbit"))
                do {
                    try await machine.expectCompressedMigration(machine.order(to: Stage.n1, .quick))
                    // The guest changes random data faster than the link sends it, so only post-copy can finish.
                    try await machine.type("/apus/dirty 16 60 &", on: Stage.n1)
                    try await machine.console(on: Stage.n1).wait(for: "FILLED", seconds: 60)
                    try await machine.expectCompressedMigration(
                        machine.order(to: Stage.n2, maxBlackout: 1, autoConverge: false, postCopy: true))
                } catch {
                    try await stage.lab.limit(to: nil)
                    throw error
                }
                try await stage.lab.limit(to: nil)
            }
        }
    }
}
