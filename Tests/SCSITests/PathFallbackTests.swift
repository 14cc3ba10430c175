import SCSI
import Testing

@Suite("Fallback to single paths", .timeLimit(.minutes(2)))
struct PathFallbackTests {
    private struct Multipath: SCSITransport {
        var name = "multipath"
        func execute(_ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration) -> SCSIReply { SCSIReply(status: .good) }
        func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) { Issue.record("A fallback must not reset the LUN.") }
        func redundantPaths(to lun: LogicalUnitNumber) -> [any SCSITransport] { [Self(name: "a"), Self(name: "b")] }
    }
    private struct Failure: Error {}

    @Test("A dead path delays neither the other path nor the end of the fallback", arguments: [("a", "b"), ("b", "a")])
    func deadPath(dead: String, live: String) async throws {
        let (rounds, completed) = AsyncStream<String>.makeStream()
        let lun = try #require(LogicalUnitNumber(1))
        await Multipath().withPathFallback(to: lun, every: .milliseconds(1)) {
            let paths = await rounds.prefix(5).reduce(into: [String]()) { $0.append($1) }
            #expect(paths == Array(repeating: live, count: 5))
        } fallback: { path in
            if path.name == dead { await #expect(throws: CancellationError.self) { try await Task.sleep(for: .seconds(3_600)) } }
            completed.yield(path.name)
        }
    }

    @Test("A command that ends in time uses no single path, and keeps its error")
    func inTime() async throws {
        let lun = try #require(LogicalUnitNumber(1))
        await #expect(throws: Failure.self) {
            try await Multipath().withPathFallback(to: lun, every: .seconds(3_600)) {
                throw Failure()
            } fallback: { path in
                Issue.record("Path \(path.name) was used.")
            }
        }
    }
}
