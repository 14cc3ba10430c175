/// Reads Prometheus' text exposition format 0.0.4, and refuses what Prometheus or `promtool check metrics` would complain about.
struct MetricsReader {
    struct Mistake: Error, CustomStringConvertible { var description: String }
    struct Series: Hashable {
        var name: String
        var labels: [String: String]
    }
    private(set) var kinds: [String: String] = [:]
    private(set) var values: [Series: Double] = [:]
    private var helped: Set<String> = []
    private var current = ""

    init(_ text: String) throws {
        guard text.hasSuffix("\n") else { throw Mistake(description: "the last line has no end") }
        for line in text.split(separator: "\n", omittingEmptySubsequences: false).dropLast() {
            do { try read(String(line)) } catch { throw Mistake(description: "\(error): \(line)") }
        }
        for (name, kind) in kinds where !values.keys.contains(where: { $0.name == name }) || !["gauge", "counter"].contains(kind) {
            throw Mistake(description: "\(name) has no samples, or is a \(kind)")
        }
    }

    subscript(_ name: String, _ labels: [String: String]) -> Double? { values[Series(name: name, labels: labels)] }

    private mutating func read(_ line: String) throws {
        if let found = line.wholeMatch(of: /# HELP ([a-z_]+) ((?:[^\\]|\\\\|\\n)+)/) {
            guard helped.insert(String(found.1)).inserted else { throw Mistake(description: "a second HELP") }
        } else if let found = line.wholeMatch(of: /# TYPE ([a-z_]+) ([a-z]+)/) {
            current = String(found.1)
            guard kinds.updateValue(String(found.2), forKey: current) == nil else { throw Mistake(description: "a second TYPE") }
            guard helped.contains(current) else { throw Mistake(description: "no HELP") }
            guard current.hasPrefix("apus_"), current.hasSuffix("_total") == (found.2 == "counter") else {
                throw Mistake(description: "a name against the rules")
            }
        } else {
            try readSample(line)
        }
    }

    private mutating func readSample(_ line: String) throws {
        guard let found = line.wholeMatch(of: /([a-z_]+)\{(.*)\} ([0-9.e+-]+)/), let value = Double(found.3) else {
            throw Mistake(description: "no sample")
        }
        guard found.1 == current else { throw Mistake(description: "a sample apart from its metric") }
        let series = Series(name: current, labels: try Self.labels(in: String(found.2)))
        guard values.updateValue(value, forKey: series) == nil else { throw Mistake(description: "the same series twice") }
    }

    private static func labels(in text: String) throws -> [String: String] {
        var (rest, labels) = (text[...], [String: String]())
        while !rest.isEmpty {
            guard let found = rest.prefixMatch(of: /([a-z_]+)="((?:[^"\\\n]|\\["\\n])*)"(,(?=.)|$)/) else {
                throw Mistake(description: "no label")
            }
            let value = found.2.replacing(/\\(.)/) { $0.1 == "n" ? "\n" : String($0.1) }
            guard labels.updateValue(String(value), forKey: String(found.1)) == nil else { throw Mistake(description: "a label twice") }
            rest = rest[found.range.upperBound...]
        }
        return labels
    }
}
