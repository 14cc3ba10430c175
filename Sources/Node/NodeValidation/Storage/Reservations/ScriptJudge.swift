import ClusterModel
import Validation

/// Judges what came of a script: every answer that is not as it had to be is a failure of the node that got it, on that disk.
enum ScriptJudge {
    /// What the tests have in common, told of one disk.
    struct Wording: Sendable {
        /// For a node that did its part; a sentence.
        var passes: @Sendable (NodeName) -> String
        /// For the verdict's line: "does not let each node register".
        var clause: String
        /// What to do about a failure; nil: the test's own.
        var cure: String?
        /// What takes longer is a warning. It is a failure when it takes still longer, and the other commands are quick or as slow as that: where
        /// one of many is late, the nodes are busy or the array is for the moment.
        var slow = 1_000.0
        var tooSlow = 10_000.0
    }

    static func judge(_ entries: [ReservationEntry], on disks: [DiskID], _ wording: Wording) -> TestOutcome {
        var findings: [ValidationFinding] = []
        var failing: [DiskID] = []
        let nodes = entries.map(\.line.party.node).reduce(into: [NodeName]()) { if !$0.contains($1) { $0.append($1) } }
        for (index, disk) in disks.enumerated() {
            for node in nodes {
                let own = entries.filter { $0.line.party.node == node }
                let finding = finding(own, index, .disk(disk, node: node), wording)
                if finding.verdict == .failure, !failing.contains(disk) { failing.append(disk) }
                findings.append(finding)
            }
        }
        let names = failing.map { "disk \($0)" }
        return TestOutcome(findings, headline: names.isEmpty ? nil : "\(NodeList.text(names)) \(wording.clause)")
    }

    private static func finding(
        _ entries: [ReservationEntry], _ index: Int, _ subject: FindingSubject, _ wording: Wording
    ) -> ValidationFinding {
        let deviations = entries.compactMap { entry -> String? in
            guard entry.answers.indices.contains(index) else { return "\(entry.line.party.name) returned no result for this disk." }
            return entry.line.deviation(of: entry.answers[index])
        }
        var figures: [Figure] = []
        var slowest = (name: "", milliseconds: 0.0)
        var times: [String: [Double]] = [:]
        for entry in entries where entry.answers.indices.contains(index) {
            guard let figure = entry.line.figure, entry.answers[index].result == .done else { continue }
            let milliseconds = entry.answers[index].milliseconds
            times[figure, default: []].append(milliseconds)
            if milliseconds > slowest.milliseconds { slowest = (figure, milliseconds) }
        }
        for (name, values) in times.sorted(by: { $0.key < $1.key }) {
            figures.append(Figure(name, values.max() ?? 0, .milliseconds))
        }
        let barriers = entries.compactMap { $0.answers.indices.contains(index) ? $0.answers[index].barrier : nil }
        if let barrier = barriers.first { figures.append(Figure("Fenced by", barrier.rawValue)) }
        guard deviations.isEmpty else { return .failure(subject, deviations.joined(separator: " "), cure: wording.cure, figures: figures) }
        guard let node = subject.node else { return .pass(subject, "", figures: figures) }
        guard slowest.milliseconds > wording.slow else { return .pass(subject, wording.passes(node), figures: figures) }
        let others = entries.compactMap { entry in
            entry.line.figure == slowest.name || !entry.answers.indices.contains(index) ? nil : entry.answers[index].milliseconds
        }
        let isTheDisk = Distribution(others).map { $0.median * 10 < slowest.milliseconds || $0.median > wording.tooSlow } ?? true
        return ValidationFinding(
            slowest.milliseconds > wording.tooSlow && isTheDisk ? .failure : .warning, subject,
            reason: """
                The commands succeeded, but \(slowest.name.lowercased()) took \(Int(slowest.milliseconds)) ms on \(node). The cluster \
                allows one second for a command on the witness.
                """,
            cure: "Check the load on the array and on the storage network, and check the log of the array for that time.", figures: figures)
    }
}
