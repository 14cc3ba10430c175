import ClusterModel
import Foundation
import QEMU
import Testing

@testable import VMMigration

/// `MigrationTests.Firewalls` uses real tables.
@Suite("Firewall connections at a switchover", .timeLimit(.minutes(2)))
struct FlowForwarderTests {
    private struct Table: FlowSource {
        /// nil is a gap.
        var changes: [FlowBatch]?
        /// Blocks the read of the changes.
        var gate: DispatchSemaphore?

        func read() -> [FlowBatch] { FlowForwarderTests.all }
        func readChanges(since start: ContinuousClock.Instant) -> [FlowBatch]? {
            gate?.wait()
            return changes
        }
    }

    private actor Destination {
        private(set) var early: [FlowBatch] = []
        private(set) var late: [FlowBatch] = []

        func add(_ batches: [FlowBatch], isLate: Bool) { if isLate { late += batches } else { early += batches } }
    }

    private static let all = (0..<UInt8(50)).map { FlowBatch(adapter: "net0", set: "flows4", records: Data([$0])) }

    /// Returns the flows of the request to resume, and those that follow it.
    private func switchOver(from table: Table) async throws -> (last: [FlowBatch], late: [FlowBatch]) {
        let destination = Destination()
        let forwarder = FlowForwarder(
            migration: UUID(), logger: silentLogger, tables: { [table] }, send: { await destination.add($0, isLate: $1) })
        try await forwarder.copyAll()
        await forwarder.noteGuestStopped()
        let last = await forwarder.finish()
        let (repeated, early, duringPause) = await (forwarder.finish(), destination.early, destination.late)
        #expect(repeated == last)
        #expect(early == Self.all && duringPause.isEmpty, "The paused guest must not wait for a request.")
        await forwarder.noteGuestResumed()
        await forwarder.close(hasMoved: true)
        return (last, await destination.late)
    }

    @Test("After a gap or a stalled read, the table is copied after the resume", arguments: [false, true])
    func gap(isStalled: Bool) async throws {
        let gate = DispatchSemaphore(value: 0)
        defer { gate.signal() }
        let (last, late) = try await switchOver(from: isStalled ? Table(changes: [], gate: gate) : Table(changes: nil, gate: nil))
        #expect(last.isEmpty && late == Self.all)
    }

    @Test("Changes that exceed one request follow after the resume")
    func manyChanges() async throws {
        let (last, late) = try await switchOver(from: Table(changes: Self.all, gate: nil))
        #expect(last.count <= 20 && last + late == Self.all)
    }
}
