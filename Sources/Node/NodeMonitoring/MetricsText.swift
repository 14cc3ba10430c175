import ClusterAPI

/// Writes Prometheus' text exposition format 0.0.4, of which this is all that a node needs.
struct MetricsText {
    enum Kind: String { case gauge, counter }
    typealias Labels = KeyValuePairs<String, String>
    private(set) var text = ""

    var page: MetricsPage { MetricsPage(text: text) }

    /// A metric with all its samples; nothing where there are none.
    ///
    /// - Parameters:
    ///   - name: By Prometheus' rules: `apus_` first, the unit at the end, and `_total` after it for a counter.
    ///   - samples: No two may have the same labels. An empty label is as none, and left out.
    mutating func add(_ kind: Kind, _ name: String, _ help: String, _ samples: [(labels: Labels, value: Double)]) {
        guard !samples.isEmpty else { return }
        text += "# HELP \(name) \(Self.escaped(help))\n# TYPE \(name) \(kind.rawValue)\n"
        for (labels, value) in samples {
            let inner = labels.filter { !$0.value.isEmpty }.map { "\($0)=\"\(Self.escaped($1, quotes: true))\"" }.joined(separator: ",")
            text += "\(name){\(inner)} \(Self.text(of: value))\n"
        }
    }

    private static func escaped(_ text: String, quotes: Bool = false) -> String {
        // Names need none, and there are thousands of them.
        guard text.utf8.contains(where: { "\\\"\n".utf8.contains($0) }) else { return text }
        // By scalar, because a quote that is followed by a combining mark is a different `Character`.
        return text.unicodeScalars.reduce(into: "") { escaped, scalar in
            switch scalar {
            case "\n": escaped += "\\n"
            case "\\": escaped += "\\\\"
            case "\"" where quotes: escaped += "\\\""
            default: escaped.unicodeScalars.append(scalar)
            }
        }
    }

    /// Whole numbers without a fraction, as people expect bytes.
    private static func text(of value: Double) -> String { Int64(exactly: value).map(String.init) ?? "\(value)" }
}
