import ClusterAPI
import ClusterModel
import NodeHost
import Validation

/// What one TCP connection carries.
enum ThroughputTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [StreamListenQuestion.self, StreamSendQuestion.self]
    static let tests = [
        NodeTest(
            NetworkCatalogue.throughput,
            .eachPair { pair in
                let context = pair.context
                return judge(
                    try await pair.both(["migration"]) { way in
                        let ready = try await context.ask(StreamListenQuestion(address: way.target.address), of: way.to.node)
                        let sent = try await context.ask(
                            StreamSendQuestion(address: way.target.address, port: ready.port), of: way.from.node)
                        return ThroughputEvidence(
                            from: way.from.node, to: way.to.node, network: way.network, bitsPerSecond: sent.bitsPerSecond,
                            linkBitsPerSecond: way.promise)
                    })
            })
    ]

    /// One connection on one processor does not fill more, whatever the link is.
    private static let mostExpected = 10e9
    /// Of what the link promises. TCP over Ethernet reaches 94 in 100 on an idle link.
    private static let share = 0.6
    /// Below it a machine with 4 GiB moves for six minutes.
    private static let slow = 100e6
    private static let useless = 10e6

    static func judge(_ all: [ThroughputEvidence]) -> TestOutcome {
        let findings = all.map { evidence in finding(evidence, all.first { $0.from == evidence.to && $0.to == evidence.from }) }
        let failed = zip(all, findings).filter { $0.1.verdict == .failure }.map { "from \($0.0.from) to \($0.0.to)" }
        return TestOutcome(findings, headline: failed.isEmpty ? nil : "throughput is too low \(NodeList.text(failed))")
    }

    private static func finding(_ evidence: ThroughputEvidence, _ back: ThroughputEvidence?) -> ValidationFinding {
        let speed = evidence.bitsPerSecond
        let subject = FindingSubject.pair(evidence.from, evidence.to, network: evidence.network)
        let figures = [Figure("Throughput", speed, .bitsPerSecond)]
        let carries = "One connection from \(evidence.from) to \(evidence.to) transfers \(text(speed))"
        if speed < useless || !speed.isFinite {
            return .failure(subject, "\(carries), which is too slow to migrate VMs.", figures: figures)
        }
        if speed < slow {
            return .warning(subject, "\(carries), so a migration takes minutes per GiB of VM memory.", figures: figures)
        }
        if let link = evidence.linkBitsPerSecond, speed < min(link, mostExpected) * share {
            return .warning(subject, "\(carries), but the link speed is \(text(link)).", figures: figures)
        }
        if let back, speed < back.bitsPerSecond / 4, speed < 1e9 {
            return .warning(
                subject, "\(carries), but the opposite direction reaches \(text(back.bitsPerSecond)).",
                cure: "Compare the speed and duplex mode of both ends (ethtool), and check for other traffic in that direction.",
                figures: figures)
        }
        return .pass(subject, "\(carries)\(evidence.linkBitsPerSecond.map { " on a link of \(text($0))" } ?? "").", figures: figures)
    }

    /// `940 Mbit/s`, `9.4 Gbit/s`.
    static func text(_ bits: Double) -> String {
        guard bits.isFinite, bits >= 0, bits < 1e15 else { return "an unknown rate" }
        if bits >= 9.95e9 { return "\(Int((bits / 1e9).rounded())) Gbit/s" }
        if bits >= 0.995e9 { return "\((bits / 1e8).rounded() / 10) Gbit/s" }
        if bits >= 0.995e6 { return "\(Int((bits / 1e6).rounded())) Mbit/s" }
        return "\(Int((bits / 1e3).rounded())) kbit/s"
    }
}

/// What one TCP connection carried from one node to another.
struct ThroughputEvidence: Hashable, Sendable {
    var from: NodeName
    var to: NodeName
    var network: String
    var bitsPerSecond: Double
    /// What the slower adapter promises; nil when neither says, or when what they say means nothing.
    var linkBitsPerSecond: Double?
}

extension NodePair.Way {
    /// What both adapters claim, where that means something: what is made of software claims anything.
    fileprivate var promise: Double? {
        let speeds = [(from, role), (to, target)].map { node, role -> Int? in
            let adapter = node.network.adapters.first { $0.name == role.adapter }
            guard let adapter, adapter.kind == "physical", adapter.driver?.hasPrefix("virtio") == false else { return nil }
            return adapter.speedMbitPerSecond
        }
        guard let one = speeds[0], let other = speeds[1], one > 0, other > 0 else { return nil }
        return Double(min(one, other)) * 1e6
    }
}

/// Opens a port that swallows what comes. It closes by itself after two seconds.
struct StreamListenQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var port: Int
    }
    static let name = "stream-listen"
    var address: String

    func answer(_ context: ProbeContext) async throws -> Evidence { Evidence(port: try await LinkTest.receive(on: address).port) }
}

/// Fills such a port for a moment, over one TCP connection.
struct StreamSendQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var bitsPerSecond: Double
    }
    static let name = "stream-send"
    var address: String
    var port: Int

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let ready = LinkTestReady(address: address, port: port)
        return Evidence(bitsPerSecond: Double(try await LinkTest.send(to: ready, for: .milliseconds(800))) * 8)
    }
}
