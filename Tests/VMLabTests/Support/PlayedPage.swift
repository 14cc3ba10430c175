import Foundation

@testable import ClusterTesting

/// A page of the manual whose commands can be played: what stands in its blocks ```` ```console ````, and the files in its blocks ```` ```yaml ````.
struct PlayedPage {
    struct Step: CustomStringConvertible {
        /// `n1`, `n2`, or `lab` for the machine that plays the lab.
        var place: String
        var command: String
        /// What the page shows below the command.
        var shown: [String] = []
        var description: String { "\(place)# \(command)" }
    }
    let name: String
    private(set) var steps: [Step] = []
    /// By the name that the first line of the block gives in a comment.
    private(set) var files: [String: String] = [:]

    /// The pages that have commands, in the order of the manual's index. A page that starts a lab begins a new group.
    static func groupedByLab() throws -> [[PlayedPage]] {
        let index = try String(contentsOf: Checkout.url("Docs/README.md"), encoding: .utf8)
        var groups: [[PlayedPage]] = []
        for link in index.matches(of: /\n- \[[^\]]+\]\(([a-z-]+\.md)\)/) {
            let page = try PlayedPage(String(link.1))
            guard let first = page.steps.first else { continue }
            if first.command.hasPrefix("apus lab up") || groups.isEmpty { groups.append([]) }
            groups[groups.count - 1].append(page)
        }
        return groups
    }

    private init(_ name: String) throws {
        self.name = name
        let text = try String(contentsOf: Checkout.url("Docs").appending(path: name), encoding: .utf8)
        var block: (kind: String, lines: [String])?
        for line in text.components(separatedBy: "\n") {
            if line.hasPrefix("```") {
                if let block { add(block.kind, block.lines) }
                block = block == nil ? (String(line.dropFirst(3)), []) : nil
            } else {
                block?.lines.append(line)
            }
        }
    }

    private mutating func add(_ kind: String, _ lines: [String]) {
        if kind == "yaml", let name = lines.first?.firstMatch(of: /^# (\S+)$/)?.1 {
            files[String(name)] = lines.joined(separator: "\n") + "\n"
        }
        guard kind == "console" else { return }
        for line in lines {
            if let prompt = line.firstMatch(of: /^(n[0-9]+|lab)# (.+)$/) {
                steps.append(Step(place: String(prompt.1), command: String(prompt.2)))
            } else if !steps.isEmpty {
                steps[steps.count - 1].shown.append(line)
            }
        }
    }
}

extension PlayedPage.Step {
    /// The first line of the page that the output lacks. All others are there, in the page's order, perhaps with more between them.
    func missing(in output: String) -> String? {
        var rest = output.split(whereSeparator: \.isNewline).map { Self.plain(String($0)) }[...]
        for line in shown where line != "..." {
            let parts = Self.plain(line).components(separatedBy: "...")
            guard let place = rest.firstIndex(where: { Self.fits($0, parts) }) else { return line }
            rest = rest[(place + 1)...]
        }
        return nil
    }

    /// Without what differs each time: times, sizes, the numbers of events, and the width of columns.
    private static func plain(_ line: String) -> String {
        line.trimmingCharacters(in: .whitespaces)
            .replacing(/([0-9]+ +)?[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+Z/, with: "TIME")
            .replacing(/[0-9][0-9.]* (ms|s|B|[KMGT]iB)\b/, with: "SIZE")
            .replacing(/\ +/, with: " ")
    }

    private static func fits(_ line: String, _ parts: [String]) -> Bool {
        guard parts.count > 1 else { return line == parts[0] }
        guard line.hasPrefix(parts[0]) else { return false }
        var rest = line.dropFirst(parts[0].count)
        for part in parts.dropFirst().dropLast() {
            guard let found = rest.range(of: part.trimmingCharacters(in: .whitespaces)) else { return false }
            rest = rest[found.upperBound...]
        }
        return rest.hasSuffix(parts[parts.count - 1])
    }
}
