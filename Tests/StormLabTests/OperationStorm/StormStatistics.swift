@testable import ClusterTesting

/// Counts what a storm has covered.
struct StormStatistics {
    private struct Counts {
        var started = 0
        var succeeded = 0
        var overlapped = 0
        var withoutFault = 0
    }

    var rounds = 0
    var faults: [String: Int] = [:]
    var verified: [String: Int] = [:]
    private var operations: [String: Counts] = [:]
    private var pairs: Set<Set<String>> = []

    @MainActor
    mutating func record(_ calls: [String: StormCall], hasFault: Bool) {
        for (name, call) in calls {
            guard let interval = call.interval else { continue }
            let others = calls.filter { $0.key != name && $0.value.interval?.overlaps(interval) == true }.keys
            for other in others { pairs.insert([name, other]) }
            var counts = operations[name] ?? Counts()
            counts.started += 1
            if call.succeeded { counts.succeeded += 1 }
            if !others.isEmpty { counts.overlapped += 1 }
            if !hasFault { counts.withoutFault += 1 }
            operations[name] = counts
        }
    }

    func count(of operation: String) -> Int { operations[operation]?.started ?? 0 }

    /// A cluster that rejects every command would pass all other checks.
    func requireCoverage() throws {
        for (name, counts) in operations where counts.withoutFault >= 15 && counts.succeeded == 0 {
            throw Unexpected("The operation \(name) failed in all \(counts.started) attempts.")
        }
        if rounds >= 5, total(\.succeeded) == 0 || pairs.isEmpty { throw Unexpected("No operations succeeded, or none overlapped.") }
    }

    var report: String {
        """
        \(rounds) rounds, \(total(\.started)) operations: \(total(\.succeeded)) succeeded, \
        \(total(\.overlapped)) overlapped with another, in \(pairs.count) different pairs
            Succeeded: \(Self.list(operations.mapValues { "\($0.succeeded)/\($0.started)" }))
            Faults: \(Self.list(faults))
            Verified: \(Self.list(verified))
        """
    }

    private func total(_ count: (Counts) -> Int) -> Int { operations.values.map(count).reduce(0, +) }

    private static func list(_ values: [String: some Any]) -> String {
        values.isEmpty ? "none" : values.map { "\($0.key) \($0.value)" }.sorted().joined(separator: ", ")
    }
}
