import ClusterAPI
import ClusterModel
import Foundation
import TestSupport
import Testing

@testable import apus

/// The fake machine sends back what it is sent.
@Suite("A machine's serial console in the terminal", .timeLimit(.minutes(1)))
struct ConsoleCommandTests {
    @Test(
        "Every key goes to the guest, Ctrl-C too, until the one that leaves", arguments: [([], "\u{1d}"), (["--escape", "^a"], "\u{1}")])
    func keys(options: [String], leaving: String) async throws {
        try await RunningServer.with { server in
            let run = await TerminalRun.apus(
                ["vm", "console", "web"] + options, socket: server.socketPath,
                [.init("to disconnect.", "one\u{3}two"), .init("one\u{3}two", "\(leaving)after")])
            #expect(run.status == 0 && run.done == 2, "\(run)")
            #expect(run.text.contains("apus: Connected to web on n1. Press Ctrl-") && !run.text.contains("after"), "\(run)")
            #expect(await server.node.channels.count == 1)
            let channel = try #require(await server.node.channels.last)
            #expect(await channel.waitForClose())
        }
    }

    @Test("With --read-only nothing is sent, and Ctrl-C leaves") func readOnly() async throws {
        try await RunningServer.with { server in
            let run = await TerminalRun.apus(
                ["vm", "console", "web", "--read-only"], socket: server.socketPath, [.init("to disconnect.", "typed\u{3}")])
            #expect(run.status == 0 && !run.text.contains("typed"), "\(run)")
        }
    }

    @Test(
        "The terminal is as it was, whatever ends the command",
        arguments: [
            "apus vm console web", "timeout --foreground 4 apus vm console web", "timeout --foreground -s HUP 4 apus vm console web",
        ])
    func restored(command: String) async throws {
        try await RunningServer.with { server in
            let ending = command.hasPrefix("timeout") ? "" : "\\035"
            let line =
                "(sleep 3; printf '\(ending)'; sleep 2) | script -qec 'stty -a >\(server.folder)/before; \(command); stty -a' /dev/null"
            let run = await CommandRun.shell(line, socket: server.socketPath)
            let before = try String(contentsOfFile: server.folder + "/before", encoding: .utf8)
            #expect(before.contains(" icanon") && run.output.replacing("\r\n", with: "\n").hasSuffix(before), "\(run)")
        }
    }

    @Test("A script's input goes to the guest and the answer comes back, byte for byte") func script() async throws {
        try await RunningServer.with { server in
            let file = server.folder + "/bytes"
            let line = "head -c 300000 /dev/urandom >\(file); apus vm console web --timeout 4s <\(file) | cmp - \(file) && echo same"
            let run = await CommandRun.shell(line, socket: server.socketPath)
            #expect(run.output == "same\n" && run.errors.isEmpty, "\(run)")
        }
    }

    /// Makes standard input a pipe that the shell itself holds open, so the end of the input cannot end the command.
    private static let endlessInput = "exec 0<> <(:)"

    @Test("The console follows a machine that moves, and ends with one that is stopped") func endings() async throws {
        try await RunningServer.with { server in
            let node = server.node
            async let run = CommandRun.shell("\(Self.endlessInput); apus vm console web", socket: server.socketPath)
            for (count, ending) in [(1, ChannelEnding.moved), (2, .failed("QEMU ended, and was started again.")), (3, .stopped)] {
                try await requireEventually(within: 20, every: 10) { await node.channels.count >= count }
                // What is typed at it comes from the guest; after a break all of it comes again.
                let channel = try #require(await node.channels.last)
                try await channel.send(Array((count == 1 ? "" : "The last that the guest printed, on the node that it is on.\n").utf8))
                try await Task.sleep(for: .milliseconds(300))
                channel.end(ending)
            }
            let result = await run
            #expect(result.status == 0 && result.output == "The last that the guest printed, on the node that it is on.\n", "\(result)")
            #expect(
                result.errors == """
                    apus: Reconnected to web on n1.
                    apus: QEMU ended, and was started again. Reconnecting.
                    apus: Reconnected to web on n1.
                    apus: web was stopped.

                    """, "\(result)")
        }
    }

    @Test("It ends with its reader") func reader() async throws {
        try await RunningServer.with { server in
            let run = await CommandRun.shell(
                "\(Self.endlessInput); echo hello >&0; apus vm console web | head -1; echo ${PIPESTATUS[0]}", socket: server.socketPath)
            #expect(run.output == "hello\n141\n", "\(run)")
        }
    }

    @Test(
        "Keys that leave",
        arguments: [
            ("^]", 0x1d, "Ctrl-]"), ("^a", 1, "Ctrl-A"), ("ctrl-B", 2, "Ctrl-B"), ("Ctrl+^", 0x1e, "Ctrl-^"), ("c-x", 24, "Ctrl-X"),
        ]
            as [(String, UInt8, String)])
    func escapeKeys(text: String, byte: UInt8, name: String) throws {
        let key = try EscapeKey(text)
        #expect(key.byte == byte && key.description == name)
        #expect(key.split([65, 66, byte, 67]) == [65, 66] && key.split([65]) == nil)
    }

    @Test("What is no such key, or is needed for others", arguments: ["", "a", "^", "^aa", "ctrl-", "^1", "^m", "^[", "^i", "alt-a", "^ä"])
    func refusedKeys(text: String) { #expect(throws: (any Error).self) { try EscapeKey(text) } }

    @Test("What comes a second time is left out")
    func repetition() {
        func news(_ printed: String, _ repetition: String) -> String {
            var last = LastPrinted()
            last.add(Array(printed.utf8))
            return String(decoding: last.news(in: Array(repetition.utf8)), as: UTF8.self)
        }
        let lines = (1...2_000).map { "line \($0)\n" }.joined()
        #expect(news("", "login: ") == "login: ")
        #expect(news("login: ", "login: ") == "")
        #expect(news("login: ", "login: root\n") == "root\n")
        #expect(news(lines, String(lines.suffix(5_000)) + "new\n") == "new\n")
        // So much came meanwhile that it begins behind what was printed; that both have a # is chance.
        #expect(news(lines + "# ", "# ls\n" + lines) == "# ls\n" + lines)
    }

    @Test(
        "What is made of a channel that does not open",
        arguments: [
            (.refused, .stopped, false, false, .none), (.refused, .stopped, true, true, .onceStarted),
            (.refused, .crashed, false, true, .onceStarted), (.refused, .migrating, false, false, .soon),
            (.refused, nil, true, false, .soon),
            (.unreachable, nil, false, true, .none), (.unreachable, .unknown, true, false, .soon), (.notFound, nil, true, true, .none),
            (.forbidden, .running, true, true, .none),
        ] as [(APIError.Code, VMRunState?, Bool, Bool, ChannelOpener.Prospect)])
    func prospects(code: APIError.Code, state: VMRunState?, isAgain: Bool, waits: Bool, expected: ChannelOpener.Prospect) {
        #expect(ChannelOpener.prospect(after: APIError(code, ""), state, isAgain: isAgain, waitsForStart: waits) == expected)
    }
}
