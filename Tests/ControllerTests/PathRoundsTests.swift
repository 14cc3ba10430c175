import ClusterModel
import Executors
import Testing

@testable import NodeStorage

/// Goal: a stalled or failing data path blocks no other path, and its own steps neither overlap nor starve.
@Suite("Registration on several data paths", .timeLimit(.minutes(1)))
struct PathRoundsTests {
    private struct Failure: Error {}

    private actor Calls {
        var steps: [DataPathID: [PathRounds.Step]] = [:]
        func add(_ step: PathRounds.Step, on path: DataPathID) { steps[path, default: []].append(step) }
        func count(on path: DataPathID) -> Int { steps[path]?.count ?? 0 }
    }

    private let ceph = DataPathID.backend(DiskID("ceph"))

    @Test("the other path continues during a stall, and admission follows the stalled registration")
    func stall() async throws {
        let (rounds, calls, thaw) = (PathRounds(timeout: .milliseconds(20)), Calls(), Inbox<Void>())
        func round() async throws {
            for step in [PathRounds.Step.register, .admit] {
                do {
                    try await rounds.run(step, on: [.san, ceph]) { path in
                        await calls.add(step, on: path)
                        if path == ceph { for await _ in thaw {} }
                    }
                } catch is DiskIsSlow {}
            }
            try await Task.sleep(for: .milliseconds(1))
        }
        while await calls.count(on: ceph) == 0 { try await round() }
        while await calls.count(on: .san) < 10 { try await round() }
        #expect(await calls.steps[ceph] == [.register])
        thaw.finish()
        while await calls.count(on: ceph) < 2 { try await round() }
        #expect(await calls.steps[ceph]?[1] == .admit)
    }

    @Test("a failure is reported, and the next round does not wait for the failed path")
    func failure() async {
        let (rounds, thaw) = (PathRounds(timeout: .seconds(3_600)), Inbox<Void>())
        defer { thaw.finish() }
        await #expect(throws: Failure.self) {
            try await rounds.run(.register, on: [.san, ceph]) { path in if path == ceph { throw Failure() } }
        }
        await #expect(throws: Failure.self) {
            try await rounds.run(.register, on: [.san, ceph]) { path in if path == ceph { for await _ in thaw {} } }
        }
    }

    @Test("a single path has no timeout")
    func singlePath() async {
        await #expect(throws: Failure.self) {
            try await PathRounds(timeout: .zero).run(.register, on: [.san]) { _ in
                try await Task.sleep(for: .milliseconds(20))
                throw Failure()
            }
        }
    }
}
