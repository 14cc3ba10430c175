import Processes

/// Runs a system tool for a probe.
enum ToolRun {
    /// Returns the standard output of a tool.
    ///
    /// - Throws: ``ProbeProblem`` if the tool is not installed, times out or fails.
    static func text(_ words: [String], seconds: Int = 15) async throws(ProbeProblem) -> String {
        let result = try await run(words, seconds: seconds)
        if result.isSuccess { return result.output }
        if result.isMissing { throw ProbeProblem("\(words[0]) is not installed.") }
        if result.timedOut { throw ProbeProblem("\(words[0]) timed out after \(seconds) s and was killed.") }
        let last = result.errors.split(separator: "\n").last.map { ": \($0)" } ?? ""
        throw ProbeProblem("\(words.prefix(2).joined(separator: " ")) exited with code \(result.exitCode)\(last).")
    }

    static func run(_ words: [String], seconds: Int = 15) async throws(ProbeProblem) -> ProgramResult {
        let tool = Program(words, timeout: .seconds(seconds), termination: .graceful(seconds: 1), environment: Program.systemEnvironment)
        do { return try await tool.run() } catch { throw ProbeProblem("Failed to run \(words[0]): \(error)") }
    }
}
