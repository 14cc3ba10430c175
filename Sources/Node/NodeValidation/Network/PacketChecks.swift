import ClusterModel
import Validation

/// What packets between two nodes tell.
enum PacketTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [EchoListenQuestion.self, EchoTallyQuestion.self, EchoSendQuestion.self]
    static let tests = [
        NodeTest(NetworkCatalogue.udp, .eachPair { reachability(.udp, try await $0.corosyncLinks().map(\.echo)) }),
        NodeTest(
            NetworkCatalogue.tcp,
            .eachPair { reachability(.tcp, try await $0.both(["cluster", "migration"]) { way in try await way.connections() }) }),
        NodeTest(NetworkCatalogue.loss, .eachPair { loss(try await $0.burst()) }),
        NodeTest(NetworkCatalogue.latency, .eachPair { latency(try await $0.burst()) }),
        NodeTest(NetworkCatalogue.jitter, .eachPair { jitter(try await $0.burst()) }),
        NodeTest(NetworkCatalogue.mtu, .eachPair { packetSize(try await $0.largest()) }),
    ]

    private static func subject(_ evidence: EchoEvidence) -> FindingSubject {
        .pair(evidence.from, evidence.to, network: evidence.network)
    }

    /// `network/udp` and `network/tcp`: whether anything passes, and which way is closed if not.
    static func reachability(_ transport: EchoTransport, _ all: [EchoEvidence]) -> TestOutcome {
        let word = transport == .udp ? "UDP" : "TCP"
        let findings = all.map { evidence -> ValidationFinding in
            let (from, to) = (evidence.from, evidence.to)
            if let first = Distribution(evidence.sending.answers) {
                return .pass(
                    subject(evidence), "\(word) port \(evidence.port) on \(to) responds to \(from).",
                    figures: [Figure("Round trip", first, .milliseconds)])
            }
            let said = evidence.sending.problem.map { " \(from) reports: \($0)." } ?? ""
            if transport == .udp, let received = evidence.received, received > 0 {
                return .failure(
                    subject(evidence),
                    """
                    UDP packets from \(from) reach \(to), but no response returns to \(from). UDP from \(to) to \(from) is being \
                    dropped.\(said)
                    """,
                    cure: """
                        Check for a packet filter on \(from) (nft list ruleset) and between the nodes. Allow UDP from \(to), ports \
                        5405 to 5412.
                        """
                )
            }
            return .failure(
                subject(evidence),
                "\(from) cannot reach \(word) port \(evidence.port) on \(to) over the \(evidence.network).\(said)",
                cure: """
                    Check for a packet filter on \(to) (nft list ruleset) and between the nodes. Allow \(word) port \(evidence.port) \
                    from \(from).
                    """
            )
        }
        let closed = zip(all, findings).filter { $0.1.verdict == .failure }.map { "\($0.0.from) to \($0.0.to)" }
        return TestOutcome(
            findings,
            headline: closed.isEmpty
                ? nil : "\(word) is blocked from \(NodeList.text(closed.reduce(into: []) { if !$0.contains($1) { $0.append($1) } }))")
    }

    static func loss(_ all: [EchoEvidence]) -> TestOutcome {
        let findings = all.map { evidence -> ValidationFinding in
            let (sent, answered) = (evidence.sending.sent, evidence.sending.answers.count)
            guard sent > 0 else { return nothing(evidence) }
            let percent = Double(sent - answered) / Double(sent) * 100
            let verdict: Verdict = answered == sent ? .pass : percent > 1 ? .failure : .warning
            return ValidationFinding(
                verdict, subject(evidence),
                reason: "\(sent - answered) of \(sent) packets from \(evidence.from) to \(evidence.to) got no response.",
                figures: [Figure("Loss", percent, .percent)])
        }
        return outcome(findings, all) { "packets are lost between \($0)" }
    }

    /// Corosync's token goes round all nodes in a second, and its links are given up after 800 ms: an answer must take a small part of that.
    private static let (slow, tooSlow) = (5.0, 100.0)

    static func latency(_ all: [EchoEvidence]) -> TestOutcome {
        let findings = all.map { evidence -> ValidationFinding in
            guard let spread = Distribution(evidence.sending.answers) else { return nothing(evidence) }
            // A long way delays every answer, a busy node only some: where the best ones are fast the network is not what is slow.
            let verdict: Verdict = min(spread.median, spread.minimum * 10) > tooSlow ? .failure : spread.median > slow ? .warning : .pass
            return ValidationFinding(
                verdict, subject(evidence),
                reason: "The median round-trip time is \(text(spread.median)), and the 99th percentile is \(text(spread.p99)).",
                figures: [Figure("Round trip", spread, .milliseconds), Figure("Median round trip", spread.median, .milliseconds)])
        }
        return outcome(findings, all) { "latency is too high between \($0)" }
    }

    private static let (uneven, tooUneven) = (20.0, 400.0)

    static func jitter(_ all: [EchoEvidence]) -> TestOutcome {
        let findings = all.map { evidence -> ValidationFinding in
            guard let spread = Distribution(evidence.sending.answers) else { return nothing(evidence) }
            let jitter = spread.p99 - spread.median
            // One in a hundred may be late because a node is busy; one in ten is what the token would meet at each turn.
            let verdict: Verdict = spread.p90 - spread.median > tooUneven ? .failure : jitter > uneven ? .warning : .pass
            return ValidationFinding(
                verdict, subject(evidence),
                reason: """
                    The 99th percentile of the round-trip time is \(text(jitter)) above the median. The maximum is \
                    \(text(spread.maximum)).
                    """,
                figures: [Figure("Jitter", jitter, .milliseconds)])
        }
        return outcome(findings, all) { "jitter is too high between \($0)" }
    }

    /// What large packets of one direction met: the MTU of the sender's adapter, and the receiver's with its name.
    struct PacketSizeEvidence: Hashable, Sendable {
        var echo: EchoEvidence
        var mtu: Int
        var receiver: String
        var receiverMTU: Int?
        init(_ echo: EchoEvidence, mtu: Int, receiver: String, receiverMTU: Int?) {
            self.echo = echo
            self.mtu = mtu
            self.receiver = receiver
            self.receiverMTU = receiverMTU
        }
    }

    static func packetSize(_ all: [PacketSizeEvidence]) -> TestOutcome {
        let findings = all.map { size -> ValidationFinding in
            let (evidence, mtu) = (size.echo, size.mtu)
            guard evidence.sending.answers.isEmpty else {
                return .pass(
                    subject(evidence), "Packets of \(mtu) bytes pass without fragmentation.",
                    figures: [Figure("Packet size", Double(mtu), .bytes)])
            }
            let said = evidence.sending.problem.map { " \(evidence.from) reports: \($0)." } ?? ""
            let other = size.receiverMTU.flatMap { $0 == mtu ? nil : $0 }
            let difference = other.map { " \(size.receiver) of \(evidence.to) has MTU \($0)." } ?? ""
            return .failure(
                subject(evidence),
                """
                Packets of \(mtu) bytes, the MTU of the network adapter of \(evidence.from), do not pass from \(evidence.from) to \
                \(evidence.to) and back.\(difference)\(said)
                """,
                cure: other == nil
                    ? "Allow packets of \(mtu) bytes on the switch ports of the \(evidence.network), or lower the MTU on both nodes."
                    : """
                    Set the same MTU on both nodes: run `ip link set \(size.receiver) mtu \(mtu)` on \(evidence.to), and update \
                    its persistent network configuration. The switch ports must also allow this MTU.
                    """
            )
        }
        return outcome(findings, all.map(\.echo)) { "large packets do not pass between \($0)" }
    }

    private static func nothing(_ evidence: EchoEvidence) -> ValidationFinding {
        ValidationFinding.failure(
            subject(evidence),
            "No packet from \(evidence.from) to \(evidence.to) got a response.\(evidence.sending.problem.map { " \($0)." } ?? "")")
    }

    private static func outcome(_ findings: [ValidationFinding], _ all: [EchoEvidence], clause: (String) -> String) -> TestOutcome {
        let pairs = zip(all, findings).filter { $0.1.verdict == .failure }.map { NodeList.text([$0.0.from, $0.0.to].sorted()) }
        let names = pairs.reduce(into: [String]()) { if !$0.contains($1) { $0.append($1) } }
        return TestOutcome(findings, headline: names.isEmpty ? nil : clause(names.joined(separator: ", and between ")))
    }

    static func text(_ milliseconds: Double) -> String {
        milliseconds >= 10 ? "\(Int(milliseconds.rounded())) ms" : "\((milliseconds * 100).rounded() / 100) ms"
    }
}

/// What was seen between two nodes on one network, in one direction.
struct EchoEvidence: Hashable, Sendable {
    var from: NodeName
    var to: NodeName
    /// `cluster network 10.0.1.0/24`.
    var network: String
    var port: Int
    var sending: EchoSendQuestion.Evidence
    /// How many arrived; nil when the other node was not asked.
    var received: Int?
}

extension NodePair {
    private static let networks = ["cluster", "cluster2", "migration"]

    /// The packets by which loss, latency and jitter are judged: sent once, judged three times.
    fileprivate func burst() async throws -> [EchoEvidence] {
        try await context.shared.once("burst \(one) \(other)") { try await both(Self.networks) { try await $0.echo(.udp, count: 200) } }
    }

    /// Packets as large as the sender's adapter claims to take.
    fileprivate func largest() async throws -> [PacketTests.PacketSizeEvidence] {
        try await both(Self.networks) { way in
            guard let adapter = way.from.network.adapters.first(where: { $0.name == way.role.adapter }), let mtu = adapter.mtu else {
                throw ProbeProblem("\(way.from.node) does not report the MTU of its network adapter on the \(way.network).")
            }
            // IPv4 and UDP take 28 bytes, IPv6 and UDP 48; more than a datagram holds is not asked for.
            let headers = way.role.address.contains(":") ? 48 : 28
            let size = min(max(mtu, 576), 9_216)
            let receiver = way.target.adapter ?? "the adapter"
            return .init(
                try await way.echo(.udp, count: 3, payloadBytes: size - headers, isWhole: true), mtu: size, receiver: receiver,
                receiverMTU: way.to.network.adapters.first { $0.name == receiver }?.mtu)
        }
    }
}

extension NodePair.Way {
    /// The API's own port on the cluster network; on the migration network one of those that receive memory.
    fileprivate func connections() async throws -> EchoEvidence {
        try await role.role == "migration" ? echo(.tcp, count: 3, ports: Array(49_152...49_215)) : send(.tcp, count: 3, to: 7_060)
    }
}
