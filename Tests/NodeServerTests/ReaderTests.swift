import Testing

@Suite("Commands whose reader has gone", .timeLimit(.minutes(1)))
struct ReaderTests {
    /// As `tail -f | head -1` does: SIGPIPE, without a word.
    @Test(
        "What follows something ends with its reader, although it has nothing to write",
        arguments: [
            "apus events --follow | head -1", "apus events --follow --json | head -1", "apus vm migrate web --to n2 2>/dev/null | true",
            "apus validate --yes 2>/dev/null | true",
        ])
    func followers(line: String) async throws {
        try await RunningServer.with { server in
            await server.node.holdEvents()
            await server.node.holdValidations(.goesOn)
            // The streams never end, so only the closed pipe can end the command.
            let run = await CommandRun.shell(line + "; echo ${PIPESTATUS[0]}", socket: server.socketPath)
            #expect(run.output.hasSuffix("141\n") && run.errors.isEmpty, "\(run)")
            // What was followed goes on.
            #expect(await !server.node.asked.contains { $0.hasPrefix("DELETE") })
        }
    }

    @Test("What has printed all is done, whether it was read or not", arguments: ["apus vm list", "apus vm start web", "apus version"])
    func answers(command: String) async throws {
        try await RunningServer.with { server in
            let run = await CommandRun.shell("\(command) | true; echo ${PIPESTATUS[0]}", socket: server.socketPath)
            #expect(run.output == "0\n" && run.errors.isEmpty, "\(run)")
        }
    }
}
