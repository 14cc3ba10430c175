import ClusterModel
import Executors
import Foundation
import NodeHost
import SwitchoverFrames
import Validation

/// Whether the switches carry the networks of the cluster between all nodes.
enum VLANTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [VLANQuestion.self]
    static let tests = [NodeTest(NetworkCatalogue.vlans, .whole(exchange))]

    private static func exchange(_ context: StepContext) async throws -> TestOutcome {
        let question = VLANQuestion(token: UUID())
        let nodes = context.answering.filter(context.isMember)
        let answers = try await nodes.concurrentMap { try await context.ask(question, of: $0) }
        return judge(Dictionary(uniqueKeysWithValues: zip(nodes, answers)))
    }

    static func judge(_ answers: [NodeName: VLANQuestion.Evidence]) -> TestOutcome {
        let nodes = answers.keys.sorted()
        var findings = nodes.flatMap { node in
            (answers[node]?.problems ?? [:]).sorted { $0.key < $1.key }.map {
                ValidationFinding.failure(.node(node, item: $0.key), "\(node) is not connected to \($0.key).", cure: $0.value)
            }
        }
        for name in Set(answers.values.flatMap { $0.lanes.map(\.name) }).sorted() {
            let ends = nodes.compactMap { node in answers[node]?.lanes.first { $0.name == name }.map { (node: node, lane: $0) } }
            guard ends.count > 1 else { continue }
            func passes(_ one: NodeName, _ other: NodeName, isFull: Bool = false) -> Bool {
                [(one, other), (other, one)].allSatisfy { answers[$0]?.heard.contains(.init(from: $1, lane: name, isFull: isFull)) == true }
            }
            let connected = ends.filter { end in ends.contains { passes(end.node, $0.node) } }
            for (node, lane) in ends {
                let (subject, what) = (FindingSubject.node(node, item: name), lane.tag.map { "VLAN \($0)" } ?? "untagged traffic")
                let isAlone = !connected.contains { $0.node == node }
                // One that nobody hears is named itself, and not each of the others for it.
                let silent = (isAlone ? ends : connected).map(\.node).filter { $0 != node && !passes(node, $0) }
                let small = connected.map(\.node).filter { passes(node, $0) && !passes(node, $0, isFull: true) }
                if !silent.isEmpty {
                    let place =
                        !isAlone
                        ? "the links between their switches"
                        : "the switch port of \(lane.port) on \(node)" + (connected.isEmpty ? ", or to that of the other node" : "")
                    findings.append(
                        .failure(
                            subject, "Frames of \(name) do not pass between \(node) (\(lane.port)) and \(NodeList.text(silent)).",
                            cure: "Add \(what) to \(place)."))
                } else if !small.isEmpty {
                    findings.append(
                        .failure(
                            subject,
                            """
                            In \(name), small frames pass between \(node) and \(NodeList.text(small)), but frames of \(lane.mtu) bytes \
                            do not.
                            """,
                            cure: """
                                Set the same MTU on the uplinks of all nodes. Their switch ports must allow at least this MTU plus \
                                four bytes for the VLAN tag.
                                """
                        ))
                } else {
                    findings.append(.pass(subject, "\(node) reaches the other nodes in \(name) with an MTU of \(lane.mtu)."))
                }
            }
        }
        return findings.isEmpty
            ? .notApplicable("The cluster has no network with an uplink. To add one, see: apus network add --help") : TestOutcome(findings)
    }
}

/// Sends frames into every VLAN of the cluster for some seconds, and tells which of the other nodes' have come meanwhile. All are asked at once.
struct VLANQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        struct Frame: Codable, Hashable, Sendable {
            var from: NodeName
            /// By its name.
            var lane: String
            /// As large as its sender's uplink allows.
            var isFull: Bool
        }
        var lanes: [HostNetworks.Lane]
        /// By the names of the lanes that are missing.
        var problems: [String: String]
        var heard: Set<Frame>
    }
    static let name = "vlans"
    /// Tells the frames of this run from others.
    var token: UUID

    /// The nodes are asked a moment apart.
    private static let (length, pause) = (Duration.seconds(5), Duration.milliseconds(250))

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let (lanes, problems) = await context.networks.lanes()
        let sockets = try Dictionary(uniqueKeysWithValues: Set(lanes.map(\.port)).map { ($0, try VLANProbeSocket(interface: $0)) })
        var heard: Set<Evidence.Frame> = []
        func listen() {
            for (port, socket) in sockets {
                while let payload = socket.receive() {
                    let words = String(decoding: payload.prefix { $0 != 0 }, as: UTF8.self).split(separator: "\n").map(String.init)
                    guard words.count == 4, words[0] == token.uuidString, let from = try? NodeName(words[1]), from != context.node,
                        lanes.contains(where: { $0.name == words[2] && $0.port == port })
                    else { continue }
                    heard.insert(.init(from: from, lane: words[2], isFull: words[3] == "true"))
                }
            }
        }
        await poll(within: Self.length, every: Self.pause) { () -> Bool in
            for lane in lanes {
                for isFull in [false, true] {
                    let words = Array("\(token.uuidString)\n\(context.node)\n\(lane.name)\n\(isFull)".utf8)
                    sockets[lane.port]?.broadcast(
                        words + [UInt8](repeating: 0, count: isFull ? max(lane.mtu - words.count, 0) : 1), tag: lane.tag)
                }
                listen()
            }
            return lanes.isEmpty
        }
        try Task.checkCancellation()
        return Evidence(lanes: lanes, problems: problems, heard: heard)
    }
}
