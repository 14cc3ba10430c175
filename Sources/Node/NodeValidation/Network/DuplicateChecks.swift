import ClusterModel
import SwitchoverFrames
import Validation

/// Whether the nodes' addresses are theirs alone.
enum DuplicateTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [DuplicateQuestion.self]
    static let tests = [
        NodeTest(
            NetworkCatalogue.duplicateAddresses,
            .eachNode { node, context in
                guard let inventory = context.inventory(of: node) else { return TestOutcome() }
                let places = inventory.network.roles.compactMap { role in
                    role.adapter.map { DuplicateQuestion.Place(address: role.address, adapter: $0) }
                }
                guard !places.isEmpty else { return .notApplicable("None of the addresses of \(node) is assigned to a network adapter.") }
                let unique = places.reduce(into: [DuplicateQuestion.Place]()) { if !$0.contains($1) { $0.append($1) } }
                return judge(node, try await context.ask(DuplicateQuestion(places: unique), of: node).answers, in: context.facts)
            })
    ]

    /// What a node heard when it asked for its own addresses.
    static func judge(_ node: NodeName, _ answers: [DuplicateQuestion.Answer], in facts: CollectedFacts) -> TestOutcome {
        var findings = answers.map { finding(node, $0, facts) }
        findings += cloned(node, facts)
        let twice = findings.filter { $0.verdict == .failure }
        return TestOutcome(
            findings, headline: twice.isEmpty ? nil : "\(node) has duplicate addresses (\(NodeList.text(twice.compactMap(\.subject.item))))"
        )
    }

    private static func finding(_ node: NodeName, _ answer: DuplicateQuestion.Answer, _ facts: CollectedFacts) -> ValidationFinding {
        let (address, adapter) = (answer.place.address, answer.place.adapter)
        let subject = FindingSubject.node(node, item: address)
        if let problem = answer.problem {
            return .warning(
                subject, "\(node) could not probe for \(address) on \(adapter). \(problem)",
                cure: "Fix the reported problem on \(node), then run this test again.")
        }
        // Linux answers for any of its addresses on any adapter (arp_ignore, ip-sysctl), so a node may hear itself.
        let own = Set(facts.inventories[node]?.network.adapters.compactMap { $0.macAddress?.lowercased() } ?? [])
        let others = answer.claimants.filter { !own.contains($0.lowercased()) }
        guard !others.isEmpty else { return .pass(subject, "Only \(node) responds to \(address) on \(adapter).") }
        let known = others.compactMap { claimant -> String? in
            for other in facts.answers where other.node != node {
                if let found = other.network.adapters.first(where: { $0.macAddress?.lowercased() == claimant.lowercased() }) {
                    return "\(found.name) of \(other.node)"
                }
            }
            return nil
        }
        let who =
            known.isEmpty ? "a device with MAC address \(NodeList.text(others))" : NodeList.text(known) + " (\(NodeList.text(others)))"
        return .failure(
            subject, "\(address) of \(node) is a duplicate address: \(who) also responds to it on the network of \(adapter).",
            cure: known.isEmpty
                ? """
                Find the device with MAC address \(NodeList.text(others)) in the address table of the switch, and give it or \
                \(node) another IP address.
                """
                : "Remove \(address) from \(NodeList.text(known)), or give \(node) another address in its node.yaml.")
    }

    /// Adapters of two nodes with one hardware address: nodes that were copied from one image. A switch sends to either one or the other.
    private static func cloned(_ node: NodeName, _ facts: CollectedFacts) -> [ValidationFinding] {
        guard let inventory = facts.inventories[node] else { return [] }
        return inventory.network.roles.compactMap { role -> ValidationFinding? in
            guard let name = role.adapter, let mac = inventory.network.adapters.first(where: { $0.name == name })?.macAddress else {
                return nil
            }
            for other in facts.answers where other.node != node {
                for entry in other.network.roles {
                    let twin = other.network.adapters.first { $0.name == entry.adapter && $0.macAddress == mac }
                    guard let twin else { continue }
                    return .failure(
                        .node(node, item: name),
                        "\(name) of \(node) and \(twin.name) of \(other.node) have the same MAC address \(mac).",
                        cure: """
                            Change the MAC address of one adapter, either in the hypervisor that the node runs on or with `ip link set \
                            \(name) address`.
                            """
                    )
                }
            }
            return nil
        }
    }
}

/// Asks the network who else answers for addresses of this node: an ARP probe (RFC 5227, 2.1.1), to which the node itself does not answer.
struct DuplicateQuestion: ProbeQuestion {
    struct Place: Codable, Hashable, Sendable {
        var address: String
        var adapter: String
    }
    struct Answer: Codable, Hashable, Sendable {
        var place: Place
        /// Hardware addresses other than the adapter's own that claim the address, each once: `52:54:00:12:34:56`.
        var claimants: [String]
        /// Why it could not be asked: a sentence.
        var problem: String?
    }
    struct Evidence: Codable, Hashable, Sendable {
        var answers: [Answer]
    }
    static let name = "duplicates"
    var places: [Place]

    func answer(_ context: ProbeContext) async throws -> Evidence {
        guard places.count <= Self.mostPlaces else { throw ProbeProblem("Too many addresses to probe (\(places.count)).") }
        return .init(answers: try await places.concurrentMap { try await Self.answer($0) })
    }

    private static let mostPlaces = 16
    /// Three questions, 100 ms apart, and time for the last answer.
    private static let (questions, interval, patience) = (3, 100, 400)

    private static func answer(_ place: Place) async throws -> Answer {
        guard let address = IPNetwork(place.address)?.bytes else {
            return .init(place: place, claimants: [], problem: "\"\(place.address)\" is not an IP address.")
        }
        if address.count == 16 { return try await detected(place) }
        return try await BlockingWork.run("duplicates") { isCancelled in
            do { return try .init(place: place, claimants: listen(for: address, on: place.adapter, isCancelled)) } catch {
                return .init(place: place, claimants: [], problem: "\(error)")
            }
        }
    }

    private static func listen(for address: [UInt8], on adapter: String, _ isCancelled: () -> Bool) throws -> [String] {
        let socket = try ARPSocket(interface: adapter)
        var claimants: [String] = []
        let begin = ContinuousClock.now
        var asked = 0
        while !isCancelled() {
            let elapsed = Int((ContinuousClock.now - begin) / .milliseconds(1))
            if asked < questions, elapsed >= asked * interval {
                try socket.send(.probe(for: address, from: socket.hardwareAddress))
                asked += 1
            }
            let end = (questions - 1) * interval + patience
            guard elapsed < end || asked < questions else { break }
            guard let packet = try socket.receive(within: 20) else { continue }
            // Whoever has the address says so as the sender, in an answer or in an announcement of its own.
            guard packet.sender == address, packet.senderHardware != socket.hardwareAddress else { continue }
            let text = EthernetText.text(packet.senderHardware)
            if !claimants.contains(text), claimants.count < 16 { claimants.append(text) }
        }
        return claimants
    }

    /// For IPv6 the kernel has asked already (RFC 4862, 5.4), and keeps what it heard.
    private static func detected(_ place: Place) async throws -> Answer {
        do {
            let json = try await ToolRun.text(["ip", "-json", "-6", "address", "show", "dev", place.adapter])
            let failed = try NetworkText.duplicates(json).contains { IPNetwork($0)?.bytes == IPNetwork(place.address)?.bytes }
            return .init(place: place, claimants: failed ? ["unknown"] : [])
        } catch { return .init(place: place, claimants: [], problem: "\(error)") }
    }
}
