import ClusterModel
import Processes
import Validation

/// Whether nodes find each other by name.
enum NameTests: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [NameQuestion.self]
    static let tests = [
        NodeTest(
            NetworkCatalogue.names,
            .eachNode { node, context in
                let others = context.facts.answers.filter { $0.node != node }
                let hosts = others.compactMap { other in
                    other.role("cluster").map { NameQuestion.Host(name: other.node, address: $0.address) }
                }
                guard !hosts.isEmpty else { return .notApplicable("No other node reported its address.") }
                let known = others.map { other in
                    let bare = other.network.adapters.flatMap(\.addresses).map { String($0.prefix { $0 != "/" }) }
                    return (other.node, other.network.roles.map(\.address) + bare)
                }
                let evidence = try await context.ask(NameQuestion(hosts: hosts), of: node)
                return judge(node, evidence.answers, known: Dictionary(known, uniquingKeysWith: { first, _ in first }))
            })
    ]

    /// - Parameters:
    ///   - answers: What the resolver of `node` says.
    ///   - known: The addresses that each node really has, on any adapter.
    static func judge(_ node: NodeName, _ answers: [NameQuestion.Answer], known: [NodeName: [String]]) -> TestOutcome {
        TestOutcome(answers.map { finding(node, $0, known[$0.host.name] ?? []) })
    }

    private static func finding(_ node: NodeName, _ answer: NameQuestion.Answer, _ known: [String]) -> ValidationFinding {
        let (name, address) = (answer.host.name, answer.host.address)
        let subject = FindingSubject.pair(node, name)
        func warning(_ reason: String, _ cure: String) -> ValidationFinding {
            ValidationFinding.warning(subject, reason, cure: cure)
        }
        let line = "\"\(address) \(name)\" to /etc/hosts on \(node) or to your DNS server"
        if let problem = answer.problem {
            return warning(
                "\(node) could not look up \(name). \(problem)",
                "Check the DNS servers in /etc/resolv.conf on \(node), or add \(line).")
        }
        guard !answer.addresses.isEmpty else { return warning("\(node) cannot resolve the name \(name).", "Add \(line).") }
        let right = Set(([address] + known).compactMap { IPNetwork($0)?.bytes })
        let wrong = answer.addresses.filter { text in IPNetwork(text).map { !right.contains($0.bytes) } ?? true }
        if !wrong.isEmpty {
            return warning(
                """
                \(node) resolves \(name) to \(NodeList.text(wrong)), which \
                \(wrong.count == 1 ? "is not an address" : "are not addresses") of \(name).
                """,
                "Correct the entry for \(name) in /etc/hosts on \(node) or on your DNS server. The correct address is \(address).")
        }
        let short = answer.names.map { $0.split(separator: ".").first.map(String.init) ?? $0 }
        guard !short.isEmpty else {
            return warning(
                "The reverse lookup of \(address), the address of \(name), returns no name on \(node).",
                "Add \(line), including the reverse zone.")
        }
        guard short.contains(where: { $0.lowercased() == name.rawValue.lowercased() }) else {
            return warning(
                "The reverse lookup of \(address), the address of \(name), returns \(NodeList.text(answer.names)) on \(node).",
                "Correct the entry for \(address) in /etc/hosts on \(node) or in the reverse zone of your DNS server.")
        }
        return .pass(subject, "\(name) resolves to \(NodeList.text(answer.addresses)), and \(address) resolves to \(name).")
    }
}

/// What the node's resolver says of other nodes: nsswitch.conf(5) decides whom it asks.
struct NameQuestion: ProbeQuestion {
    struct Host: Codable, Hashable, Sendable {
        var name: NodeName
        /// Its address on the cluster network.
        var address: String
    }
    struct Answer: Codable, Hashable, Sendable {
        var host: Host
        /// Addresses that the name leads to, each once.
        var addresses: [String]
        /// Names that the address leads to.
        var names: [String]
        /// What the resolver said instead, when it did not answer in time: a sentence.
        var problem: String?
    }
    struct Evidence: Codable, Hashable, Sendable {
        var answers: [Answer]
    }
    static let name = "names"
    var hosts: [Host]

    /// Asked by getent(1), which can be ended when a name server does not answer.
    func answer(_ context: ProbeContext) async throws -> Evidence {
        guard hosts.count <= Self.mostHosts else { throw ProbeProblem("Too many names to look up (\(hosts.count)).") }
        return .init(answers: try await hosts.concurrentMap(atMost: Self.atATime) { await Self.answer($0) })
    }

    private static let mostHosts = 64
    private static let atATime = 8

    private static func answer(_ host: Host) async -> Answer {
        do {
            async let forward = entries(["ahosts", host.name.rawValue])
            async let backward = entries(["hosts", host.address])
            let (addresses, names) = try await (forward, backward)
            return .init(host: host, addresses: unique(addresses.compactMap(\.first)), names: unique(names.flatMap { $0.dropFirst() }))
        } catch { return .init(host: host, addresses: [], names: [], problem: "\(error)") }
    }

    private static func unique(_ texts: [String]) -> [String] {
        Array(texts.reduce(into: [String]()) { if !$0.contains($1) { $0.append($1) } }.prefix(16))
    }

    /// - Returns: Words of each line; none when there is no entry (exit code 2).
    private static func entries(_ words: [String]) async throws -> [[String]] {
        let output = try await ToolRun.run(["getent"] + words, seconds: 4)
        switch output.exitCode {
        case 0: return output.output.split(separator: "\n").map { $0.split(whereSeparator: \.isWhitespace).map(String.init) }
        case 2: return []
        case _ where output.timedOut: throw ProbeProblem("The resolver did not respond within 4 s.")
        case 127: throw ProbeProblem("getent is not installed.")
        case let code: throw ProbeProblem("getent \(words.joined(separator: " ")) exited with code \(code).")
        }
    }
}
