import ArgumentParser
import Foundation
import TestSupport
import Testing

@testable import apus

/// Parses command lines without running them. `Tests/Manuals/replay.py` checks their effects in a lab.
@Suite("Command lines of earlier releases")
struct ReleasedCommandLineTests {
    private static let groups = Dictionary(uniqueKeysWithValues: Apus.configuration.subcommands.map { ($0._commandName, $0) })

    /// Returns the parser's error message, or nil if it accepts the arguments.
    static func rejection(of arguments: [String]) async -> String? {
        // The parser inspects all commands below its root for each line, so a valid line takes a shortcut through its command group.
        if let group = groups[arguments.first ?? ""], (try? group.parseAsRoot(Array(arguments.dropFirst()))) != nil { return nil }
        do {
            _ = try await Main.parse(arguments)
            return nil
        } catch {
            // The parser reports --version as an error with the exit code 0.
            return Apus.exitCode(for: error) == .success ? nil : Apus.message(for: error)
        }
    }

    @Test("Every command line in the manual of a release is valid") func manuals() async throws {
        let script = Checkout.url("Tests/Manuals").appending(path: "inventory.py").path
        let run = await CommandRun.runApart("/usr/bin/python3", ["-B", script, "arguments"])
        try #require(run.status == 0, "\(run.errors)")
        let lines = try JSONDecoder().decode([String: [[String]]].self, from: Data(run.output.utf8))
        var checked: Set<[String]> = []
        for (line, calls) in lines.sorted(by: { $0.key < $1.key }) {
            for arguments in calls where checked.insert(arguments).inserted {
                let rejection = await Self.rejection(of: arguments)
                #expect(rejection == nil, "\(line). If this is only a fragment, add it to Tests/Manuals/completions.txt.")
            }
        }
        #expect(checked.count > 700)
    }

    @Test(
        "The check rejects unknown commands, unknown options, missing arguments and invalid combinations",
        arguments: ["vm launch web", "vm stop web --hard", "vm stop", "vm stop web db", "apply cluster/ --prune", "--node"])
    func invalid(line: String) async {
        #expect(await Self.rejection(of: line.split(separator: " ").map(String.init)) != nil)
    }

    @Test(
        "Connection options can precede the command",
        arguments: [
            ("--node n1 image add a.iso --upload", "image add a.iso --node n1 --upload"),
            ("--json --node=n1 --identity dir vm list", "vm list --json --node=n1 --identity dir"),
            ("--socket a vm create - --socket b", "vm create --socket a - --socket b"),
            ("vm list --node n1", "vm list --node n1"),
            ("--version", "--version"),
            ("", ""),
        ])
    func leadingOptions(line: String, expected: String) {
        #expect(ConnectionOptions.movedBehindCommand(in: line.split(separator: " ").map(String.init)).joined(separator: " ") == expected)
    }
}
