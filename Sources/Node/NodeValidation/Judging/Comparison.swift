import ClusterModel
import Validation

extension TestOutcome {
    /// The headline is made of the nodes that fail.
    ///
    /// - Parameter clause: What is wrong with them: "differ in architecture".
    static func judged(_ findings: [ValidationFinding], tables: [FactTable] = [], failing clause: (String) -> String) -> Self {
        let nodes = findings.filter { $0.verdict == .failure }.compactMap { $0.subject.node?.rawValue }
        let names = nodes.reduce(into: [String]()) { if !$0.contains($1) { $0.append($1) } }
        return Self(findings, tables: tables, headline: names.isEmpty ? nil : clause(NodeList.text(names)))
    }
}
