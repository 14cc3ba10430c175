import ClusterModel
import ClusterRules
import Corosync
import Executors
import Logging

/// Votequorum: rings, their quorum, and the vote of the witness that this node casts.
extension ClusterMember {
    /// How long a ring has to last before the device is registered in it. Corosync 3.1.7 ends itself on every node that hears of a device of
    /// a node whose votes it has not been told yet (an assertion in votequorum.c; seen with sixteen that started at once).
    private static let registrationWait = Duration.milliseconds(400)

    /// Connects whenever Corosync is there.
    func followQuorum() async {
        for await _ in ticks(every: .milliseconds(200), startsNow: true) {
            do throws(CorosyncError) {
                let votequorum = try await Votequorum.connect(within: .seconds(3))
                self.votequorum = votequorum
                // The group may have outlived what kept votequorum from answering: then nobody else says that all is well again.
                if group != nil { corosync(problem: nil) }
                await follow(votequorum)
                self.votequorum = nil
                votequorum.close()
            } catch {
                logger.debug("cannot connect to votequorum", metadata: ["reason": "\(error)"])
                corosync(problem: "\(error)")
            }
            ringLost()
        }
    }

    private func follow(_ votequorum: Votequorum) async {
        await withTaskGroup(of: Void.self) { tasks in
            tasks.addTask { await self.receive(from: votequorum) }
            tasks.addTask(executorPreference: executor.tasks) { await self.castVotes(with: votequorum) }
            await tasks.next()
            tasks.cancelAll()
            // Wakes the reader, which waits for an event.
            votequorum.close()
        }
    }

    private func receive(from votequorum: Votequorum) async {
        for await event in votequorum.events {
            votesChangedAt = .now
            switch event {
            case .ring(let ring, let nodes): newRing(ring, nodes)
            case .quorum(let isQuorate, let nodes): decided(isQuorate, nodes)
            case .expectedVotes: break
            case .lost: return
            }
            if Task.isCancelled { return }
        }
    }

    private func newRing(_ ring: RingID, _ nodes: [CorosyncNodeID]) {
        standing.ring = nodes.compactMap(NodeID.init).sorted()
        standing.isRingDecided = false
        updateMessageHold()
        currentRing = ring
        if let arbitrationRing { witnessPort?.newRing(arbitrationRing) }
        wakeVoter.put(())
        publish()
    }

    /// The current ring as the witness's arbitration knows it.
    var arbitrationRing: ArbitrationRing? {
        currentRing.map {
            ArbitrationRing(representative: $0.representative.rawValue, sequence: $0.sequence, members: Set(standing.ring))
        }
    }

    private func decided(_ isQuorate: Bool, _ nodes: [VotequorumNode]) {
        let hadQuorum = standing.hasQuorum
        standing.isQuorate = isQuorate
        standing.isRingDecided = true
        updateMessageHold()
        echo.decidedAt = .now
        publish()
        if standing.hasQuorum != hadQuorum {
            logger.notice(standing.hasQuorum ? "this partition is quorate" : "this partition has no quorum")
        }
    }

    private func ringLost() {
        currentRing = nil
        standing.ring = []
        standing.isRingDecided = false
        standing.isQuorate = false
        witnessPort?.ringGone()
        publish()
    }

    /// Registers the device while there is a witness, and casts its vote for every ring as the witness's arbitration says: when that changes,
    /// and twice a second, which is three times within the device's timeout (``ArbitrationTimings/pollTimeout``).
    private func castVotes(with votequorum: Votequorum) async {
        var isRegistered = false
        wakeVoter = Inbox(keepsLast: true)
        for await _ in wakeVoter {
            if Task.isCancelled { return }
            do throws(CorosyncError) {
                if !isRegistered {
                    guard configuration.witness.witness != .none else { continue }
                    if standing.isRingDecided, ContinuousClock.now - echo.decidedAt >= Self.registrationWait {
                        try await votequorum.registerDevice(CorosyncConfiguration.deviceModel)
                        isRegistered = true
                    }
                }
                guard let ring = currentRing, let vote = voteToCast(for: ring) else { continue }
                // Also before this connection has registered: Corosync keeps an earlier registration, and holds up a new ring on all nodes
                // until that device has polled.
                do throws(CorosyncError) {
                    try await votequorum.poll(device: CorosyncConfiguration.deviceModel, castsVote: vote, for: ring)
                    try await hastenDecision(of: ring, with: votequorum)
                } catch {
                    guard !isRegistered, error.isOfUnregisteredDevice else { throw error }
                }
            } catch .staleRing {
                // The next ring is on its way.
                continue
            } catch {
                logger.warning("failed to cast the witness vote", metadata: ["reason": "\(error)"])
                return
            }
        }
    }

    /// Keeps the token moving for up to 100 ms after a vote. Corosync continues to synchronize a ring only when the token arrives, and the
    /// token has come to rest for 180 ms while Corosync waited for the vote.
    private func hastenDecision(of ring: RingID, with votequorum: Votequorum) async throws(CorosyncError) {
        var count = 0
        try await poll(within: nil, every: .milliseconds(5)) { () async throws(CorosyncError) -> Bool in
            guard count < 20, !standing.isRingDecided, currentRing == ring else { return true }
            count += 1
            try await votequorum.wakeToken(device: CorosyncConfiguration.deviceModel)
            return false
        }
    }

    /// - Returns: Nil while arbitration has not decided about this ring: the poll is held back, so that votequorum waits.
    private func voteToCast(for ring: RingID) -> Bool? {
        // Without a vote in the log nothing that the arbitration finds out changes what is polled, so nobody has to wait for it.
        guard VotequorumTarget(of: configuration).isDeviceCounted else { return false }
        guard let witnessPort else { return configuration.witness.witness == .none ? nil : false }
        guard let vote = witnessPort.vote, vote.ringRepresentative == ring.representative.rawValue, vote.ringSequence == ring.sequence
        else { return nil }
        return vote.isYes && ContinuousClock.now < vote.validUntil
    }
}

extension NodeID {
    /// - Returns: Nil for 0, which is the quorum device, and for numbers that no node of ours can have.
    init?(_ id: CorosyncNodeID) {
        guard let number = UInt16(exactly: id.rawValue) else { return nil }
        self.init(rawValue: number)
    }
}

extension CorosyncError {
    /// Whether a poll fails like this because no device is registered.
    fileprivate var isOfUnregisteredDevice: Bool {
        switch self {
        case .refused(_, .doesNotExist), .deviceDisabled: true
        default: false
        }
    }
}
