import ClusterModel
import ClusterRules
import Foundation
import Validation

/// Whether the network finds an address again that has moved to another node.
enum MovedAddressTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [
        MovedAddressWatchQuestion.self, MovedAddressTallyQuestion.self, MovedAddressSendQuestion.self,
    ]
    static let tests = [NodeTest(NetworkCatalogue.gratuitousARP, .eachPair { try await $0.moves() })]

    /// Milliseconds. A guest is silent that much longer after each migration.
    private static let late = 100

    static func judge(_ moves: [MoveEvidence]) -> TestOutcome {
        let findings = moves.map(finding)
        let failed = zip(moves, findings).filter { $0.1.verdict == .failure }.map { NodeList.text([$0.0.from, $0.0.to].sorted()) }
        let pairs = failed.reduce(into: [String]()) { if !$0.contains($1) { $0.append($1) } }
        return TestOutcome(
            findings,
            headline: pairs.isEmpty
                ? nil : "the network does not follow a MAC address that moves between \(pairs.joined(separator: ", and between "))")
    }

    private static func finding(_ move: MoveEvidence) -> ValidationFinding {
        let subject = FindingSubject.pair(move.from, move.to, network: move.bridge)
        guard move.wasHeard else {
            return .failure(
                subject,
                """
                \(move.from) did not receive an address announcement sent on \(move.bridge) of \(move.to). The network drops \
                gratuitous ARP from MAC addresses other than that of the network adapter.
                """,
                cure: """
                    Check that \(move.bridge) connects to the same network on both nodes, and that the switch ports allow multiple MAC \
                    addresses (port security) and gratuitous ARP (dynamic ARP inspection). If the nodes are VMs, allow forged \
                    transmits and MAC address changes in their hypervisor.
                    """
            )
        }
        guard let first = move.arrived.min(), first >= 0, first < move.sent else {
            return .failure(
                subject,
                """
                A MAC address moved from \(move.from) to \(move.to) and was announced there, but none of \(move.sent) frames from \
                \(move.from) reached it. The switch still sends them to the previous port.
                """,
                cure: """
                    Allow the switch to learn MAC addresses on the port of \(move.to): remove static entries, sticky or locked port \
                    settings, and any limit of one address.
                    """
            )
        }
        let delay = first * MovedAddressSendQuestion.interval
        let figures = [Figure("Relearning time", Double(delay), .milliseconds)]
        guard delay <= late else {
            return .warning(
                subject, "After a MAC address moved from \(move.from) to \(move.to), frames took \(delay) ms to reach it again.",
                cure:
                    "Check the switch ports for port security, spanning tree or loop protection settings that delay MAC address learning.",
                figures: figures)
        }
        return .pass(subject, "A MAC address that moved from \(move.from) to \(move.to) was reachable immediately.", figures: figures)
    }
}

/// An address that went from one node to another, and what the network made of it.
struct MoveEvidence: Hashable, Sendable {
    var bridge: String
    var from: NodeName
    /// Where it is now, and was announced.
    var to: NodeName
    /// Whether `from` heard the announcement of `to`.
    var wasHeard: Bool
    /// How many frames `from` sent to the address, one each ``MovedAddressSendQuestion/interval``.
    var sent: Int
    /// Which of them `to` received, counted from 0.
    var arrived: [Int]
}

extension NodePair {
    /// Lets a made-up address move from one node to the other and back, on every bridge that both have, and looks whether frames follow it.
    fileprivate func moves() async throws -> TestOutcome {
        guard let (one, other) = inventories else { return TestOutcome() }
        let common = one.network.bridges.filter { bridge in
            !NetworkPlan.isOwn(bridge.name) && !bridge.ports.isEmpty
                && other.network.bridges.contains { $0.name == bridge.name && !$0.ports.isEmpty }
        }
        guard !common.isEmpty else {
            return .notApplicable("\(one.node) and \(other.node) have no common bridge with an uplink.")
        }
        var moves: [MoveEvidence] = []
        // More than a few bridges tell nothing new: they lead to the same switches.
        for bridge in common.prefix(4) { moves += try await self.moves(on: bridge.name, one.node, other.node) }
        return MovedAddressTests.judge(moves)
    }

    private static let frames = 25

    private func moves(on bridge: String, _ one: NodeName, _ other: NodeName) async throws -> [MoveEvidence] {
        // 02: one station's, locally administered. The rest is chance, so that two runs do not meet.
        let hardware = "02:" + (0..<5).map { _ in String(UInt8.random(in: 16...255), radix: 16) }.joined(separator: ":")
        let watchers = (
            one: try await context.ask(MovedAddressWatchQuestion(bridge: bridge, hardwareAddress: hardware), of: one),
            other: try await context.ask(MovedAddressWatchQuestion(bridge: bridge, hardwareAddress: hardware), of: other)
        )
        func send(_ kind: MovedAddressSendQuestion.Kind, from node: NodeName, first: Int, count: Int) async throws {
            _ = try await context.ask(
                MovedAddressSendQuestion(kind: kind, bridge: bridge, hardwareAddress: hardware, first: first, count: count), of: node)
        }
        // It is at `one` first, and the switch has seen it answer there. Numbers tell what belongs to which move.
        try await send(.announcement, from: one, first: 0, count: 2)
        try await send(.frame, from: other, first: 0, count: 3)
        try await send(.announcement, from: other, first: 100, count: 1)
        try await send(.frame, from: one, first: 100, count: Self.frames)
        try await send(.announcement, from: one, first: 200, count: 1)
        try await send(.frame, from: other, first: 200, count: Self.frames)
        let seen = (
            one: try await context.ask(MovedAddressTallyQuestion(watcher: watchers.one.watcher), of: one),
            other: try await context.ask(MovedAddressTallyQuestion(watcher: watchers.other.watcher), of: other)
        )
        func move(from: NodeName, to: NodeName, base: Int, heard: [Int], arrived: [Int]) -> MoveEvidence {
            let range = base..<base + Self.frames
            return MoveEvidence(
                bridge: bridge, from: from, to: to, wasHeard: heard.contains(base), sent: Self.frames,
                arrived: arrived.filter(range.contains).map { $0 - base })
        }
        return [
            move(from: one, to: other, base: 100, heard: seen.one.announcements, arrived: seen.other.frames),
            move(from: other, to: one, base: 200, heard: seen.other.announcements, arrived: seen.one.frames),
        ]
    }
}

/// Watches on a bridge for frames that belong to a made-up hardware address. Held until ``MovedAddressTallyQuestion``.
struct MovedAddressWatchQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        var watcher: UUID
    }
    static let name = "moved-address-watch"
    var bridge: String
    var hardwareAddress: String

    func answer(_ context: ProbeContext) async throws -> Evidence { try await MovedAddressProbe.watch(self, context) }
}

/// What a watcher has seen.
struct MovedAddressTallyQuestion: ProbeQuestion {
    struct Evidence: Codable, Hashable, Sendable {
        /// The numbers of the announcements that came, ascending.
        var announcements: [Int]
        /// The numbers of the frames to the address that came, ascending.
        var frames: [Int]
    }
    static let name = "moved-address-tally"
    var watcher: UUID

    func answer(_ context: ProbeContext) async throws -> Evidence { try await MovedAddressProbe.tally(self, context) }
}

/// Sends over a bridge: announcements of the address (gratuitous ARP, RFC 5227, 3), or frames to it, evenly spaced.
struct MovedAddressSendQuestion: ProbeQuestion {
    enum Kind: String, Codable, Hashable, Sendable { case announcement, frame }
    struct Evidence: Codable, Hashable, Sendable {
        var sent: Int
    }
    static let name = "moved-address-send"
    /// Milliseconds between two frames.
    static let interval = 20
    var kind: Kind
    var bridge: String
    var hardwareAddress: String
    /// The number of the first; each next one is one higher.
    var first: Int
    var count: Int

    func answer(_ context: ProbeContext) async throws -> Evidence { try await MovedAddressProbe.send(self) }
}
