import ClusterModel
import Corosync
import Validation

/// Every port that the cluster uses, one way between two nodes, and the packet filters on both.
enum FirewallTests: TestFamily {
    static let tests = [NodeTest(NetworkCatalogue.firewall, .eachPair { judge(try await $0.ports(), in: $0.context.facts) })]

    /// - Parameters:
    ///   - ways: For each direction and network what became of the packets to each port.
    ///   - facts: They tell the filters.
    static func judge(_ ways: [PortsEvidence], in facts: CollectedFacts) -> TestOutcome {
        let findings = ways.map { finding($0, facts) }
        let closed = zip(ways, findings).filter { $0.1.verdict == .failure }.map { "from \($0.0.from) to \($0.0.to)" }
        let names = closed.reduce(into: [String]()) { if !$0.contains($1) { $0.append($1) } }
        return TestOutcome(findings, headline: names.isEmpty ? nil : "packets are dropped \(NodeList.text(names))")
    }

    private static func finding(_ way: PortsEvidence, _ facts: CollectedFacts) -> ValidationFinding {
        let (from, to) = (way.from, way.to)
        let subject = FindingSubject.pair(from, to, network: way.network)
        let lost = way.ports.filter { $0.fate == .lost }
        let filters = (
            sending: chains(from, ["output", "postrouting", "egress"], facts),
            receiving: chains(to, ["input", "prerouting", "ingress"], facts)
        )
        guard !lost.isEmpty else {
            // An answer that is lost is the other direction's business, which has a finding of its own.
            let all = filters.sending.isEmpty && filters.receiving.isEmpty ? "" : " The packet filters on the nodes allow this traffic."
            return .pass(subject, "\(from) can reach \(PortText.text(way.ports)) on \(to).\(all)")
        }
        let said = lost.compactMap(\.problem).first.map { " \(from) reports: \($0)." } ?? ""
        var causes: [String] = []
        if let chain = filters.receiving.first { causes.append("on \(to), \(name(chain)) \(verb(chain))") }
        if let chain = filters.sending.first { causes.append("on \(from), \(name(chain)) \(verb(chain))") }
        let cause =
            causes.isEmpty
            ? " Neither node has an nftables filter that could drop the packets."
            : " Possible cause: \(causes.joined(separator: "; "))."
        return .failure(
            subject,
            "\(from) cannot reach \(PortText.text(lost)) on \(to) over the \(way.network).\(said)\(cause)",
            cure: cure(way, lost, filters))
    }

    private static func chains(_ node: NodeName, _ hooks: [String], _ facts: CollectedFacts) -> [FilterChainFacts] {
        // A rule that drops is a surer suspect than a default that other rules were made for.
        (facts.inventories[node]?.network.filters ?? []).filter { $0.canDrop && hooks.contains($0.hook) }
            .sorted { !$0.dropsByDefault && $1.dropsByDefault }
    }

    private static func name(_ chain: FilterChainFacts) -> String { "chain \(chain.chain) of table \(chain.family) \(chain.table)" }
    private static func verb(_ chain: FilterChainFacts) -> String {
        chain.dropsByDefault
            ? "drops all packets that no rule accepts"
            : "has \(counted(chain.droppingRules, "drop rule"))"
    }

    private static func cure(
        _ way: PortsEvidence, _ lost: [PortsEvidence.Port], _ filters: (sending: [FilterChainFacts], receiving: [FilterChainFacts])
    ) -> String {
        let isSending = filters.receiving.isEmpty && !filters.sending.isEmpty
        guard let chain = isSending ? filters.sending.first : filters.receiving.first else {
            return """
                Check for blocking `ip rule` and `ip route` entries on \(way.from), for iptables rules on both nodes, and for a \
                firewall between the nodes. Allow \(PortText.text(lost)) from \(way.fromAddress) to \(way.toAddress).
                """
        }
        let node = isSending ? way.from : way.to
        if chain.table == "firewalld" {
            return """
                Run `firewall-cmd --permanent --zone=trusted --add-source=\(way.fromAddress)` on \(node), then `firewall-cmd \
                --reload`. Repeat this for each node.
                """
        }
        let isSix = way.fromAddress.contains(":")
        let match = isSending ? "\(isSix ? "ip6" : "ip") daddr \(way.toAddress)" : "\(isSix ? "ip6" : "ip") saddr \(way.fromAddress)"
        let commands = ["udp", "tcp"].compactMap { transport -> String? in
            let ports = lost.filter { $0.transport.rawValue == transport }
            guard !ports.isEmpty else { return nil }
            let list =
                transport == "tcp" && ports.contains { $0.isSample } ? PortText.all : ports.map { String($0.port) }.joined(separator: ", ")
            return "nft insert rule \(chain.family) \(chain.table) \(chain.chain) \(match) \(transport) dport { \(list) } accept"
        }
        return "On \(node), run `\(commands.joined(separator: "; "))`. Also add the rules to /etc/nftables.conf."
    }
}

/// What became of packets to several ports of a node.
struct PortsEvidence: Hashable, Sendable {
    enum Fate: String, Hashable, Sendable {
        /// It arrived, whether or not an answer came back.
        case arrived
        case lost
    }
    struct Port: Hashable, Sendable {
        var transport: EchoTransport
        var port: Int
        var fate: Fate
        /// One of a range, of which each may be used.
        var isSample: Bool
        /// What the sender's system said.
        var problem: String?
        init(_ transport: EchoTransport, _ port: Int, _ fate: Fate, isSample: Bool = false, problem: String? = nil) {
            self.transport = transport
            self.port = port
            self.fate = fate
            self.isSample = isSample
            self.problem = problem
        }
    }
    var from: NodeName
    var to: NodeName
    var fromAddress: String
    var toAddress: String
    var network: String
    var ports: [Port]
}

enum PortText {
    /// The ports that Linux gives to programs that want any (ip-sysctl, ip_local_port_range), and that of the API.
    static let all = "7060, 32768-60999"

    /// `UDP port 5405 and TCP ports 7060 and 40000`.
    static func text(_ ports: [PortsEvidence.Port]) -> String {
        let parts = [EchoTransport.udp, .tcp].compactMap { transport -> String? in
            let numbers = Set(ports.filter { $0.transport == transport }.map(\.port)).sorted().map(String.init)
            guard !numbers.isEmpty else { return nil }
            return "\(transport.rawValue.uppercased()) \(numbers.count == 1 ? "port" : "ports") \(NodeList.text(numbers))"
        }
        return NodeList.text(parts)
    }
}

extension NodePair {
    /// One port each of Corosync's links, those past it and of the API, and three of those that migrations take, in both directions.
    fileprivate func ports() async throws -> [PortsEvidence] {
        let links = try await corosyncLinks()
        let all = try await ways(["cluster", "cluster2", "migration"]).concurrentMap { way in
            let link = links.first { $0.way.role == way.role && $0.way.target == way.target }
            return try await way.ports(link?.echo)
        }
        return all.filter { !$0.ports.isEmpty }
    }
}

extension NodePair.Way {
    /// The kernel gives these to a QEMU that waits for a migration (ip-sysctl, ip_local_port_range: 32768 to 60999); one of each third.
    private static let samples = [33_000, 45_000, 57_000].map { Array($0..<$0 + 16) }

    fileprivate func ports(_ link: EchoEvidence?) async throws -> PortsEvidence {
        var ports: [PortsEvidence.Port] = []
        // Beside a Corosync that runs its ports are taken, and that the nodes are in one ring proves that they are open.
        if let link, link.port == corosyncPort { ports.append(Self.port(.udp, link)) }
        switch role.role {
        case "cluster": ports.append(Self.port(.tcp, try await send(.tcp, count: 1, to: 7_060)))
        case "migration":
            // A running cluster occupies the port, and reports the state of that link itself.
            if context.subject.cluster == nil, let result = try await probe(udpPort: CorosyncConfiguration.fallbackPort) {
                ports.append(result)
            }
            ports += try await Self.samples.concurrentMap { try await sample($0) }.compactMap { $0 }
        default: break
        }
        return PortsEvidence(
            from: from.node, to: to.node, fromAddress: role.address, toAddress: target.address, network: network, ports: ports)
    }

    /// - Returns: nil if another program uses the port.
    private func probe(udpPort port: Int) async throws -> PortsEvidence.Port? {
        let echo = try await echo(.udp, count: 3, ports: [port, 0])
        return echo.port == port ? Self.port(.udp, echo) : nil
    }

    private static func port(_ transport: EchoTransport, _ echo: EchoEvidence, isSample: Bool = false) -> PortsEvidence.Port {
        let hasArrived = (echo.received ?? 0) > 0 || !echo.sending.answers.isEmpty
        return .init(transport, echo.port, hasArrived ? .arrived : .lost, isSample: isSample, problem: echo.sending.problem)
    }

    /// - Returns: nil when all of them are taken by something else, so that nothing can be said of them.
    private func sample(_ candidates: [Int]) async throws -> PortsEvidence.Port? {
        let echo = try await echo(.tcp, count: 1, ports: candidates + [0])
        return candidates.contains(echo.port) ? Self.port(.tcp, echo, isSample: true) : nil
    }
}
