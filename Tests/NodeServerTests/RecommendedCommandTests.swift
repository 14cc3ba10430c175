import ArgumentParser
import Foundation
import TestSupport
import Testing

/// Parses the commands in the string literals of `Sources/` and `Web/`, without running them.
@Suite("Commands that messages recommend")
struct RecommendedCommandTests {
    private struct Recommendation: Decodable {
        var command: String
        /// With a sample value for each placeholder and interpolation.
        var arguments: [String]
        /// Whether the command may omit required arguments, as a reference in a help text does.
        var isIncomplete: Bool
        var file: String
        var line: Int
    }

    @Test("Every recommended command is valid as written") func parses() async throws {
        // The test must run again when a message changes.
        _ = Checkout.url("Sources")
        let script = Checkout.url("Web").appending(path: "tests/recommended-commands.js").path
        let run = await CommandRun.runApart("/usr/bin/env", ["node", script])
        try #require(run.status == 0, "\(run.errors)")
        let all = try JSONDecoder().decode([Recommendation].self, from: Data(run.output.utf8))
        #expect(all.count > 1_000)
        for (arguments, uses) in Dictionary(grouping: all, by: \.arguments) {
            guard let rejection = await ReleasedCommandLineTests.rejection(of: arguments) else { continue }
            let isOmission = ["Missing ", "Specify "].contains(where: rejection.hasPrefix)
            for use in uses where !(use.isIncomplete && isOmission) {
                Issue.record("\(use.file):\(use.line): `\(use.command)` is invalid with the arguments \(arguments). \(rejection)")
            }
        }
    }
}
