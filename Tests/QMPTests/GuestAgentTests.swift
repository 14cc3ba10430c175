import Foundation
import QMP
import Testing

/// The guest decides what is at the other end: an agent, nobody, or somebody who means harm.
@Suite(.timeLimit(.minutes(1)))
struct GuestAgentTests {
    /// - Parameter answer: To the order to shut down.
    private func agent(before: String = "", answer: String = "") throws -> FakeMonitor {
        try FakeMonitor { peer, _ in
            try peer.send(before)
            let greeting = try peer.text()
            let number = greeting.filter(\.isNumber)
            try #require(greeting.contains("guest-sync-delimited"))
            try peer.send([0xff])
            try peer.line(#"{"return": \#(number)}"#)
            try #require(try peer.text() == #"{"execute":"guest-shutdown"}"#)
            try peer.send(answer)
            peer.untilClosed()
        }
    }

    private func shutDown(_ server: FakeMonitor) async -> Bool { await GuestAgent.shutDown(at: server.path, within: .seconds(30)) }

    @Test(
        "An agent that answers shuts its guest down; what was left unread before does not confuse",
        arguments: ["", #"{"return": 1}"# + "\n{"])
    func answers(before: String) async throws { #expect(await shutDown(try agent(before: before))) }

    @Test("One that cannot says so, and the guest is asked in another way")
    func refuses() async throws {
        let refusal = #"{"error": {"class": "GenericError", "desc": "child process has failed to shutdown"}}"# + "\n"
        #expect(await !shutDown(try agent(answer: refusal)))
    }

    @Test(
        "Silence, garbage and floods cost no more than the time allowed",
        arguments: ["", "{}\n", #"{"return": {}}"# + "\n", "x", "[", "\n"])
    func hostile(text: String) async throws {
        let server = try FakeMonitor { peer, _ in
            let much = String(repeating: text, count: 10_000)
            while !much.isEmpty { try peer.send(much) }
            peer.untilClosed()
        }
        // The peer never closes the connection, so only the timeout can end the call.
        #expect(await !GuestAgent.shutDown(at: server.path, within: .milliseconds(500)))
    }

    /// The answer to a freeze that came too late must not pass for that to the thaw.
    @Test(
        "An agent is told to thaw whatever it is still at, and only its answer to that counts",
        arguments: [
            (#"{"return": 2}"#, GuestAgent.FreezeResult.completed(count: 2)), (#"{"return": 0}"#, .completed(count: 0)),
            (#"{"error": {"class": "GenericError", "desc": "no\u001b VSS"}}"#, .failed("The guest agent reported an error: no VSS")),
        ])
    func thaw(answer: String, result: GuestAgent.FreezeResult) async throws {
        let server = try FakeMonitor { peer, _ in
            let number = try peer.text().filter(\.isNumber)
            try #require(try peer.text() == #"{"execute":"guest-fsfreeze-thaw"}"#)
            try peer.send(#"{"return": 3}"# + "\n" + #"{"return": \#(number)}"# + "\n" + answer + "\n")
            peer.untilClosed()
        }
        #expect(await GuestAgent.thaw(at: server.path, within: .seconds(10)) == result)
    }

    @Test("A freeze succeeds only if it covers a file system", arguments: [0, 1])
    func freeze(count: Int) async throws {
        let server = try FakeMonitor { peer, _ in
            while let request = try? peer.text() {
                let value = request.contains("guest-sync") ? request.filter(\.isNumber) : "\(count)"
                try peer.line(#"{"return": \#(value)}"#)
            }
        }
        let problem = await GuestAgent.freeze(at: server.path)
        #expect((problem == nil) == (count > 0))
    }

    @Test(
        "The agent gets the host's time in nanoseconds, and its error is reported",
        arguments: [
            (#"{"return": {}}"#, GuestAgent.ClockResult.set),
            (#"{"error": {"class": "GenericError", "desc": "no hwclock"}}"#, .failed("no hwclock")),
        ])
    func clock(answer: String, expected: GuestAgent.ClockResult) async throws {
        let before = Date().timeIntervalSince1970
        let server = try FakeMonitor { peer, _ in
            try peer.line(#"{"return": \#(try peer.text().filter(\.isNumber))}"#)
            let command = try peer.text()
            let seconds = try #require(Double(command.filter(\.isNumber))) / 1e9
            try #require(command.contains("guest-set-time") && (before - 1...Date().timeIntervalSince1970 + 1).contains(seconds))
            try peer.line(answer)
            peer.untilClosed()
        }
        #expect(await GuestAgent.setClock(at: server.path, within: .seconds(10)) == expected)
    }

    @Test("A silent agent gets no time")
    func silentClock() async throws {
        let server = try FakeMonitor { peer, _ in peer.untilClosed() }
        #expect(await GuestAgent.setClock(at: server.path, within: .milliseconds(50)) == .unresponsive)
    }

    @Test("A machine without the channel has no agent")
    func absent() async { #expect(await !GuestAgent.shutDown(at: "/tmp/there-is-no-such-socket", within: .seconds(2))) }
}
