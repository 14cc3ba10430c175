import ClusterAPI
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
        let head = ["name", "unit", "runs", "rejected", "apus", "peer", "ratio (95% interval)", "verdict", "goal"]
        let lines = [head] + rows.map(Self.cells)
        let widths = head.indices.map { column in lines.map { $0[column].count }.max() ?? 0 }
        var text = lines.map { line in
            "| " + zip(line, widths).map { $0.padding(toLength: $1, withPad: " ", startingAt: 0) }.joined(separator: " | ") + " |"
        }
        text.insert("|" + widths.map { String(repeating: "-", count: $0 + 2) }.joined(separator: "|") + "|", at: 1)
        return text.joined(separator: "\n")
    }

    private static func cells(_ row: Row) -> [String] {
        let interval = row.interval.map { " (\(shortNumber($0.lowerBound)) to \(shortNumber($0.upperBound)))" } ?? ""
        return [
            row.name + (row.remark.map { " (\($0))" } ?? ""), row.unit, String(row.runs), String(row.rejected), shortNumber(row.ours),
            row.peer.map { "\($0.name): \(shortNumber($0.median))" } ?? "-", row.ratio.map { shortNumber($0) + interval } ?? "-",
            row.verdict?.rawValue ?? "-", row.outcome.map { "\(row.goal ?? ""): \($0.rawValue)" } ?? "-",
        ]
    }

    /// Atomically writes the JSON object that `Bench/run.py` reads.
    func write(to path: String) throws(BenchError) {
        do {
            try APICoding.readableEncoder.encode(self).write(to: URL(fileURLWithPath: path), options: .atomic)
        } catch { throw BenchError("\(path): the results cannot be written: \(error.localizedDescription)") }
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
