import Foundation

/// Rows for people and for programs.
struct Report: Encodable {
    var rows: [Row]
    /// Facts about the lab, such as the QEMU version and the accelerator.
    var notes: [String] = []
    /// The share of CPU time that the hypervisor of this host withheld.
    var stealPercent = 0.0

    /// A table that is Markdown and reads well in a terminal too.
    var table: String {
        let head = ["name", "unit", "runs", "ours: min / quartiles / max", "peer", "peer: min / quartiles / max", "ratio", "goal", "met"]
        let lines =
            [head]
            + rows.map { row in
                let (ours, peer) = (row.ours, row.peer)
                return [
                    row.name, row.unit, String(row.runs), cell(ours), peer.name,
                    cell(peer.spread), row.ratio.map(shortNumber) ?? "-", row.goal ?? "-",
                    row.met.map { $0 ? "yes" : "**no**" } ?? "-",
                ]
            }
        let widths = head.indices.map { column in lines.map { $0[column].count }.max() ?? 0 }
        var text = lines.map { line in
            "| " + zip(line, widths).map { $0.padding(toLength: $1, withPad: " ", startingAt: 0) }.joined(separator: " | ") + " |"
        }
        text.insert("|" + widths.map { String(repeating: "-", count: $0 + 2) }.joined(separator: "|") + "|", at: 1)
        return text.joined(separator: "\n")
    }

    private func cell(_ spread: Spread) -> String {
        spread.min == spread.max
            ? shortNumber(spread.median) : Spread.fields.map { shortNumber(spread[keyPath: $0]) }.joined(separator: " / ")
    }

    /// Atomically writes the JSON object that `Bench/run.py` reads.
    func write(to path: String) throws(BenchError) {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        var report = self
        report.rows = rows.map { $0.rounded }
        do {
            try encoder.encode(report).write(to: URL(fileURLWithPath: path), options: .atomic)
        } catch { throw BenchError("\(path): the results cannot be written: \(error.localizedDescription)") }
    }
}

extension Row {
    /// With as many digits as mean something.
    fileprivate var rounded: Row {
        func round(_ value: Double) -> Double { (value * 1_000).rounded() / 1_000 }
        var row = self
        for field in Spread.fields {
            row.ours[keyPath: field] = round(ours[keyPath: field])
            row.peer.spread[keyPath: field] = round(peer.spread[keyPath: field])
        }
        row.ratio = ratio.map(round)
        return row
    }
}

/// Three significant digits, no more than needed: 0.954, 12.3, 120.
func shortNumber(_ value: Double) -> String {
    let digits = abs(value) >= 100 ? 0 : abs(value) >= 10 ? 1 : abs(value) >= 1 ? 2 : 3
    let text = String(format: "%.\(digits)f", value)
    guard text.contains(".") else { return text }
    let trimmed = text.reversed().drop { $0 == "0" }
    return String((trimmed.first == "." ? trimmed.dropFirst() : trimmed).reversed())
}
