import ClusterModel
import ClusterRules
import Corosync
import Executors

/// What is seen of a node whose service does not answer, before an administrator's word is taken that it is off.
///
/// Signs prove that it lives. That there are none proves nothing: a host that is cut off from the others and from the witness may still run
/// machines and write to other disks.
public struct SignsOfLife: Hashable, Sendable {
    /// Its sector on the witness, which it writes twice a second while its service runs and reaches the witness.
    public enum Heartbeat: Hashable, Sendable {
        case noWitness
        /// Why it could not be read.
        case unreadable(String)
        case stands
        case moves
    }
    /// Its Corosync is in the ring of this node.
    public var isInRing: Bool
    /// Its Corosync answers on a link of the cluster network.
    public var answersOnLink: Bool
    public var heartbeat: Heartbeat
    /// How long was looked.
    public var seconds: Int

    public init(isInRing: Bool, answersOnLink: Bool, heartbeat: Heartbeat, seconds: Int) {
        self.isInRing = isInRing
        self.answersOnLink = answersOnLink
        self.heartbeat = heartbeat
        self.seconds = seconds
    }

    /// By what it is certain that the node is not off; nil when nothing shows it.
    public var proof: String? {
        if isInRing { return "it is still a member of the Corosync ring" }
        if answersOnLink { return "its Corosync service responds on the cluster network" }
        if heartbeat == .moves { return "it still writes its heartbeat to the witness" }
        return nil
    }

    /// For the history: what was looked at in vain, and what could not be looked at.
    public var silence: String {
        let start = "The node service did not respond, and Corosync on the node was unreachable for \(seconds) s"
        return switch heartbeat {
        case .noWitness: "\(start). The cluster has no witness on which to check for a heartbeat."
        case .unreadable(let reason): "\(start). The node's heartbeat on the witness could not be read: \(reason)"
        case .stands, .moves: "\(start). The node's heartbeat on the witness had stopped."
        }
    }
}

extension ClusterMember {
    /// How long nothing must be seen of a node. It writes its heartbeat every half second; a busy host or array may take longer.
    private static let quietTime = Duration.seconds(3)
    /// What was seen of a node that was switched off a moment ago is gone by then: a large ring needs five seconds to notice.
    private static let lookingTime = Duration.seconds(8)

    /// Looks for a node until nothing was seen of it for some seconds, or it is certain that it lives.
    func signsOfLife(of node: NodeID) async -> SignsOfLife? {
        let end = ContinuousClock.now + Self.lookingTime
        var quietSince = ContinuousClock.now
        var last = await heartbeat(of: node)
        let interval = Duration.milliseconds(300)
        guard await pause(for: interval) else { return nil }
        return await poll(within: nil, every: interval) { () -> SignsOfLife? in
            let beat = await heartbeat(of: node)
            // Corosync that cannot be asked says nothing about the node.
            let links = try? await control.links(to: [CorosyncNodeID(rawValue: UInt32(node.rawValue))])
            let signs = SignsOfLife(
                isInRing: standing.ring.contains(node), answersOnLink: links?.contains(where: \.isConnected) ?? false,
                heartbeat: Self.heartbeat(last, beat), seconds: Int(Self.quietTime.components.seconds))
            last = beat
            let now = ContinuousClock.now
            if signs.proof != nil { quietSince = now }
            return now - quietSince >= Self.quietTime || now >= end && signs.proof != nil ? signs : nil
        }
    }

    private static func heartbeat(
        _ before: Result<ArbitrationBeat?, any Error>?, _ now: Result<ArbitrationBeat?, any Error>?
    ) -> SignsOfLife.Heartbeat {
        switch (before, now) {
        case (nil, _), (_, nil): .noWitness
        case (.failure(let error), _), (_, .failure(let error)): .unreadable("\(error)")
        case (.success(let before), .success(let now)): before == now ? .stands : .moves
        }
    }

    /// - Returns: Nil without a witness.
    private func heartbeat(of node: NodeID) async -> Result<ArbitrationBeat?, any Error>? {
        guard let witnessPort else { return nil }
        do { return .success(try await witnessPort.heartbeat(of: node)) } catch { return .failure(error) }
    }

    /// Takes the right to write to the witness disk from a node that is no member any more, as soon as it does not hold it.
    ///
    /// - Returns: Whether there is a witness that could be fenced.
    func expelFromWitness(_ node: NodeID) async throws -> Bool {
        // A holder that is silent loses the witness within some seconds.
        try await retry(within: .seconds(8), every: .milliseconds(500)) { try await witnessPort?.expel(node) ?? false }
    }
}
