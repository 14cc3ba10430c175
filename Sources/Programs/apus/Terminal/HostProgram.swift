import Foundation
import Subprocess

/// Programs of this host that commands need.
enum HostProgram {
    /// - Returns: Whether it succeeded, and what it said, at most 64 KiB of each stream.
    static func run(_ words: [String], seconds: Int = 20) async throws -> (isSuccess: Bool, text: String) {
        let result = try await Subprocess.run(
            .name("timeout"), arguments: Arguments(["--kill-after=2", "\(seconds)"] + words), input: .none, output: .string(limit: 1 << 16),
            error: .string(limit: 1 << 16))
        var text = (result.standardError + result.standardOutput).trimmingCharacters(in: .whitespacesAndNewlines)
        // By timeout(1).
        if result.terminationStatus == .exited(124) { text += "\(text.isEmpty ? "" : " ")\(words[0]) timed out after \(seconds) s." }
        return (result.terminationStatus.isSuccess, text)
    }
}
