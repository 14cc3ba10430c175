import ClusterModel
import Executors
import Testing

@testable import NodeStorage

/// Goal: a stalled, failed or empty data path does not hide a slow path that has disks.
@Suite("The first response of several data paths", .timeLimit(.minutes(1)))
struct PathRaceTests {
    private struct Failure: Error {}

    private func race(_ names: [String]) async -> PathRace.Outcome<String> {
        let thaw = Inbox<Void>()
        defer { thaw.finish() }
        let paths = Dictionary(uniqueKeysWithValues: names.map { (DataPathID.backend(DiskID($0)), $0) })
        let isUseful: @Sendable (String) -> Bool = { $0 != "empty" }
        return await PathRace.run(on: paths, until: isUseful) { (name: String) async throws -> String in
            if name == "failed" { throw Failure() }
            if name == "stalled" { await Task { for await _ in thaw {} }.value }
            if name == "slow" { try await Task.sleep(for: .milliseconds(20)) }
            return name
        }
    }

    @Test("the slow path ends the wait")
    func slowPath() async {
        let outcome = await race(["stalled", "failed", "empty", "slow"])
        #expect(outcome.values.values.contains("slow"))
    }

    @Test("without a useful response, the wait ends with the last request")
    func noUsefulResponse() async {
        let outcome = await race(["failed", "empty"])
        #expect(outcome.failure is Failure)
        #expect(Array(outcome.values.values) == ["empty"])
        #expect(await race([]).values.isEmpty)
    }
}
