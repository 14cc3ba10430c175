import Foundation
import LabTesting
import Synchronization

/// A command on a terminal of its own (script(1)), with somebody who reads and types.
final class TypedCommand: Sendable {
    private let process: Process
    private let keyboard = Pipe()
    private let screen = Pipe()
    private let screenText = ScreenText()

    /// - Parameter line: For the shell.
    init(_ line: String) throws {
        screen.fileHandleForReading.readabilityHandler = { [screenText] handle in
            let bytes = handle.availableData
            if bytes.isEmpty { handle.readabilityHandler = nil }
            screenText.add(bytes)
        }
        let arguments = ["/usr/bin/script", "--quiet", "--return", "--flush", "--command", line, "/dev/null"]
        process = try startProgram(arguments, input: keyboard, output: screen)
    }

    deinit { if process.isRunning { process.terminate() } }

    /// All that has stood on the terminal.
    var text: String { screenText.text }

    func type(_ keys: String) throws { try keyboard.fileHandleForWriting.write(contentsOf: Data(keys.utf8)) }

    /// Waits until something is shown.
    func see(_ words: String, within seconds: Double = 20) async throws {
        guard try await eventually(within: seconds, { text.contains(words) }) else { throw Unexpected("No \"\(words)\" in: \(text)") }
    }

    /// - Returns: The exit code.
    func end(within seconds: Double = 10) async throws -> Int32 {
        guard try await eventually(within: seconds, { !process.isRunning }) else { throw MissedDeadline("It does not end: \(text)") }
        return process.terminationStatus
    }
}

private final class ScreenText: Sendable {
    private let bytes = Mutex<[UInt8]>([])
    func add(_ more: Data) { bytes.withLock { $0 += more } }
    var text: String { bytes.withLock { String(decoding: $0, as: UTF8.self) } }
}
