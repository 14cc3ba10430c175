import Foundation
import Processes
import Testing

@Suite("Child processes", .timeLimit(.minutes(2)))
struct ChildProcessTests {
    @Test("a shared descriptor stays open, and a transferred descriptor is closed")
    func descriptors() async throws {
        var ends: [Int32] = [0, 0]
        try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0)
        _ = try await ChildProcess("echo", ["one"]).run(output: .shared(ends[1]))
        _ = try await ChildProcess("echo", ["two"]).run(output: .transferred(ends[1]))
        let result = try await ChildProcess("cat", []).run(input: .transferred(ends[0]), output: .collected(limit: 100))
        #expect(result.output == "one\ntwo\n")
    }

    @Test("a filter streams more data than a pipe holds")
    func filter() async throws {
        var received = 0
        let result = try await ChildProcess("cat", []).filter { write in
            do { try await write([UInt8](repeating: 7, count: 1 << 20)) } catch { Issue.record(error) }
        } to: {
            received += $0.count
        }
        #expect(result.isSuccess && received == 1 << 20)
    }

    @Test("canceling the task kills the process")
    func cancellation() async throws {
        let (started, start) = AsyncStream.makeStream(of: Int32.self)
        let task = Task { try await ChildProcess("sleep", ["600"]).run(errors: .discarded) { start.yield($0) } }
        for await _ in started { break }
        task.cancel()
        #expect(try await task.value.exitCode == 128 + SIGKILL)
    }
}
