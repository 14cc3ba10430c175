import Processes

/// Runs programs of this host for commands.
enum HostProgram {
    /// Returns whether the program succeeded, and its output for display.
    static func run(_ words: [String], seconds: Int = 20) async throws -> (isSuccess: Bool, text: String) {
        let result = try await Program(words, timeout: .seconds(seconds)).run()
        let note = result.timedOut ? "\(words[0]) timed out after \(seconds) s." : ""
        return (result.isSuccess, [result.text, note].filter { !$0.isEmpty }.joined(separator: " "))
    }
}
