import ByteStreams
import Executors
import Foundation

/// A connection to the standard input and output of guestfish. It runs one command at a time.
struct GuestShell: Sendable {
    let stream: ByteStream

    /// Runs a command and returns its output, without the final newline.
    ///
    /// - Parameter timeout: nil for a copy, which runs until it ends or is canceled.
    /// - Throws: ``GuestFiles/Failure``. The shell remains usable only if the failure is a rejection.
    @discardableResult
    func run(_ command: String, _ arguments: [UInt8]..., within timeout: Duration? = .seconds(120)) async throws -> [UInt8] {
        // The guest cannot predict the marker, so no file name can end the output early.
        let marker = UUID().uuidString
        // The leading hyphen keeps guestfish running after an error.
        let line = "-" + ([command] + arguments.map(Self.quoted)).joined(separator: " ") + "\necho \(marker)\n"
        let exchange: @Sendable () async throws -> [UInt8] = { try await response(to: line, until: Array((marker + "\n").utf8)) }
        var output: [UInt8]
        if let timeout {
            output = try await withTimeout(timeout, else: GuestFiles.Failure("The helper VM stopped responding (\(command))."), exchange)
        } else {
            output = try await exchange()
        }
        if output.last == UInt8(ascii: "\n") { output.removeLast() }
        let lines = String(decoding: output, as: UTF8.self).split(separator: "\n")
        if let reason = lines.lazy.compactMap({ $0.firstMatch(of: /^(?:\*stdin\*:\d+: )?libguestfs: error: (.*)/)?.1 }).first {
            let hasCrashed = reason.contains("appliance closed the connection") || reason.contains("call launch before")
            throw GuestFiles.Failure(reason.hasSuffix(".") ? String(reason) : reason + ".", isRejection: !hasCrashed)
        }
        return output
    }

    /// Keeps the end of what the helper VM prints, which guestfish would discard. Call it before the helper VM starts.
    func keepOutput() async throws {
        let script = #"cd "$TMPDIR" && { tail -c 3000 output 2>/dev/null; printf %s "$1"; } >output.new && mv output.new output"#
        try await run("event", Array("output".utf8), Array("appliance".utf8), Array(script.utf8))
    }

    /// The text that ``keepOutput()`` has kept. guestfish reads it, because root must not follow a link in that user's directory.
    func lastOutput() async throws -> String {
        let marker = UUID().uuidString
        let line = #"-! tail -c 3000 "$TMPDIR/output" 2>/dev/null"# + "\necho \(marker)\n"
        let output = try await withTimeout(.seconds(5), else: GuestFiles.Failure("guestfish does not respond.")) {
            try await response(to: line, until: Array((marker + "\n").utf8))
        }
        return output.isEmpty ? "(none)" : String(decoding: output, as: UTF8.self)
    }

    /// Runs a command that prints a list.
    func lines(_ command: String, _ argument: String? = nil, within timeout: Duration = .seconds(120)) async throws -> [String] {
        let output =
            if let argument { try await run(command, Array(argument.utf8), within: timeout) } else {
                try await run(command, within: timeout)
            }
        return String(decoding: output, as: UTF8.self).split(separator: "\n").map(String.init)
    }

    /// Runs a command that prints lines of the form `key: value`.
    func pairs(_ command: String, _ argument: String? = nil) async throws -> [(key: String, value: String)] {
        try await lines(command, argument, within: .seconds(600)).compactMap { line in
            line.wholeMatch(of: /(.*?): (.*)/).map { (String($0.1), String($0.2)) }
        }
    }

    /// Escapes every byte, because guestfish runs host commands for some characters.
    private static func quoted(_ bytes: [UInt8]) -> String { "\"" + bytes.map { String(format: "\\x%02x", $0) }.joined() + "\"" }

    private func response(to line: String, until end: [UInt8]) async throws -> [UInt8] {
        var output: [UInt8] = []
        // If guestfish has exited, the loop reads its error message.
        _ = await stream.send(Array(line.utf8))
        while output.count < 16 << 20, let bytes = await stream.receive() {
            output += bytes
            if output.suffix(end.count).elementsEqual(end) { return Array(output.dropLast(end.count)) }
        }
        try Task.checkCancellation()
        throw GuestFiles.Failure("guestfish has exited: " + String(decoding: output.suffix(800), as: UTF8.self))
    }
}
