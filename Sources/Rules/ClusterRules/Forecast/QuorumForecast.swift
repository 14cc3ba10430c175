import ClusterModel

/// Whether some nodes would have quorum after all others have failed.
struct QuorumForecast {
    let step: StepForecast
    /// The result and the vote count, for display.
    let summary: String

    /// - Parameter isolated: The isolated nodes that do not fail. They can take over the witness, but cannot report their condition.
    init(survivors: [ClusterNode], isolated: [ClusterNode], facts: [NodeID: NodeFacts], in state: ClusterState) {
        let votes = state.votes
        let hasWitness = state.witness.isUsable && votes.witness > 0
        let witness = hasWitness ? survivors.map { Certainty(facts[$0.id]?.condition?.hasWitnessAccess) }.max() ?? .no : .no
        func count(atLeast certainty: Certainty) -> Int {
            let voters = survivors.filter { Self.vote(of: facts[$0.id]?.condition).succeeds >= certainty }
            return votes.votes(of: Set(voters.map(\.id)), withWitness: witness >= certainty)
        }
        let (certain, possible) = (count(atLeast: .yes), count(atLeast: .unknown))
        let tally = "\(possible) of \(votes.total) votes remain, \(votes.majority) needed"
        guard certain < votes.majority else {
            (step, summary) = (StepForecast(succeeds: .yes), "The cluster keeps quorum: \(tally).")
            return
        }
        let doubts = survivors.filter { votes.nodes[$0.id, default: 0] > 0 }.compactMap { node in
            let vote = Self.vote(of: facts[node.id]?.condition)
            return vote.succeeds == .yes ? nil : " \(node.name) \(vote.reason)."
        }
        var details = doubts.prefix(3).joined()
        if hasWitness, witness != .yes, !survivors.isEmpty {
            details += witness == .no ? " No remaining node can access the witness." : " No remaining node has confirmed witness access."
        }
        let canTakeOver = !isolated.isEmpty && votes.isMajority(Set(isolated.map(\.id)), withWitness: hasWitness)
        if canTakeOver {
            let names = abbreviatedList(isolated.map(\.name.rawValue))
            let reason = "The isolated partition (\(names)) can take over the witness and the VMs, but its condition is unknown."
            (step, summary) = (StepForecast(succeeds: .unknown, reason: reason), reason)
        } else if possible >= votes.majority {
            step = StepForecast(succeeds: .unknown, reason: "The remaining nodes may have no quorum." + details)
            summary = "The cluster may lose quorum: at most \(tally)." + details
        } else {
            step = StepForecast(succeeds: .no, reason: "The remaining nodes have no quorum." + details)
            summary =
                state.isSingleServer && survivors.isEmpty
                ? ClusterState.singleServerTolerance : "The cluster loses quorum: \(tally). No VM can start." + details
        }
    }

    /// A vote counts only if the node can store the configuration. The reason is a predicate whose subject is the node.
    private static func vote(of condition: NodeCondition?) -> StepForecast {
        guard let condition else { return StepForecast(succeeds: .unknown, reason: "does not report its condition") }
        guard condition.storesConfiguration else { return StepForecast(succeeds: .no, reason: "cannot store the configuration") }
        // The database can still have free pages on a full disk.
        return condition.systemDiskProblem.map { StepForecast(succeeds: .unknown, reason: $0) } ?? StepForecast(succeeds: .yes)
    }
}
