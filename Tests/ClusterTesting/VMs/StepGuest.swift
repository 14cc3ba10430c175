import ClusterModel
import Foundation
import Lab
import LabTesting

/// Follows the serial logs of a VM that runs `Lab/minimal-guest/steps.c`, on all nodes of a lab.
final class StepGuest {
    /// The guest's report that a step is durable.
    struct Line: Hashable {
        var step: Int
        /// Changes with each boot.
        var boot: Int
    }

    /// A log stays open, so that its last lines can be read after the node has deleted it.
    private struct Log {
        var file: FileHandle
        var partialLine = ""
    }

    private let paths: [String]
    private var logs: [String: Log] = [:]

    init(_ name: String, in lab: Lab) { paths = lab.nodes.map { $0.folder(of: VMName(unchecked: name)) + "/serial.log" } }

    /// Builds the guest and returns the path of its kernel.
    static func kernel(in lab: Lab) async throws -> String { try await MinimalGuest.build(lab.tools).stepKernel }

    /// Returns the lines that the guest has printed since the last call. Throws if the guest has reported an error.
    func newLines() throws -> [Line] {
        var lines: [Line] = []
        for path in paths {
            guard var log = logs[path] ?? FileHandle(forReadingAtPath: path).map({ Log(file: $0) }) else { continue }
            let target = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\(log.file.fileDescriptor)")
            let isDeleted = target.hasSuffix(" (deleted)")
            let text = log.partialLine + String(decoding: try log.file.readToEnd() ?? Data(), as: UTF8.self)
            let parts = text.split(separator: "\n", omittingEmptySubsequences: false)
            log.partialLine = String(parts.last ?? "")
            logs[path] = isDeleted ? nil : log
            for part in parts.dropLast() {
                if part.hasPrefix("ERROR") { throw Unexpected("\(path): \(part)") }
                // A migration or a reset can split a line.
                let words = part.split(separator: " ")
                guard words.count == 4, words[0] == "STEP", let step = Int(words[1]), let boot = Int(words[3]) else { continue }
                lines.append(Line(step: step, boot: boot))
            }
        }
        return lines
    }

    /// Waits for a line that the guest prints after this call.
    @discardableResult
    func nextLine() async throws -> Line {
        // The first read can end a deleted log, and the second then reads its successor.
        for _ in 0..<2 { _ = try newLines() }
        let line = try await waitForValue(within: 90, every: 100) { try newLines().last }
        guard let line else { throw MissedDeadline("The guest printed no step within 90 s: \(paths)") }
        return line
    }
}
