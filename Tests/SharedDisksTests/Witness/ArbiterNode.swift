import ClusterModel
import ClusterRules
import Membership

/// A node of a test, with its running arbitration.
struct ArbiterNode {
    let arbiter: WitnessArbiter
    private let task: Task<Void, Never>

    init(_ arbiter: WitnessArbiter) {
        self.arbiter = arbiter
        task = Task { await arbiter.run() }
    }

    func stop() async {
        task.cancel()
        await task.value
    }
}

func ring(_ sequence: UInt64, _ members: UInt16...) -> ArbitrationRing {
    ArbitrationRing(representative: UInt32(members[0]), sequence: sequence, members: Set(members.compactMap(NodeID.init(rawValue:))))
}

/// Whether Corosync would count the vote of this node for this ring.
func counts(_ node: ArbiterNode, _ ring: ArbitrationRing) -> Bool {
    guard let vote = node.arbiter.currentVote else { return false }
    return vote.isYes && vote.ringSequence == ring.sequence && vote.validUntil > .now
}
