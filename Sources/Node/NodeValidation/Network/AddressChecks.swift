import ClusterModel
import Validation

/// Addresses, and what they are for.
enum AddressTests: TestFamily {
    static let tests = [
        NodeTest(NetworkCatalogue.networks, .facts(networks)),
        NodeTest(NetworkCatalogue.sameSubnet, .facts(sameSubnet)),
        NodeTest(NetworkCatalogue.redundancy, .facts(redundancy)),
    ]

    /// In the order of reports.
    static let roles = ["cluster", "cluster2", "migration", "storage"]

    static func word(_ role: String) -> String {
        switch role {
        case "cluster": "cluster network"
        case "cluster2": "second cluster network"
        default: "\(role) network"
        }
    }

    static func subject(_ node: NodeInventory, _ role: String) -> FindingSubject {
        FindingSubject(node: node.node, network: word(role))
    }

    static func networks(_ facts: CollectedFacts) -> TestOutcome {
        let used = roles.filter { role in facts.answers.contains { $0.role(role) != nil } }
        var findings: [ValidationFinding] = []
        for node in facts.answers {
            // Without its adapters nothing can be said of the node's addresses.
            if node.network.roles.isEmpty || node.network.adapters.isEmpty {
                findings.append(node.unknown("network adapters"))
                continue
            }
            findings += used.map { presence($0, of: node, in: facts) }
        }
        return TestOutcome(findings, tables: used.isEmpty ? [] : [table(facts, used)], headline: headline(findings))
    }

    private static func presence(_ role: String, of node: NodeInventory, in facts: CollectedFacts) -> ValidationFinding {
        let subject = subject(node, role)
        guard let entry = node.role(role) else {
            let others = facts.answers.filter { $0.role(role) != nil }.map(\.node)
            return .failure(
                subject,
                "\(node.node) has no address on the \(word(role)), but \(NodeList.text(others)) \(others.count == 1 ? "has" : "have") one.",
                cure: role == "storage"
                    ? "Set the SAN portal (san.portal) in node.yaml on \(node.node), as on the other nodes."
                    : "Set addresses.\(role) in node.yaml on \(node.node), or remove the setting on the other nodes. Then restart apusd.")
        }
        guard let name = entry.adapter else {
            return .failure(
                subject, "No network adapter of \(node.node) has \(entry.address), the node's address on the \(word(role)).",
                cure: """
                    Assign \(entry.address) to a network adapter of \(node.node) (`ip address show` lists them), or correct \
                    addresses.\(role) in its node.yaml and restart apusd.
                    """
            )
        }
        let adapter = node.network.adapters.first { $0.name == name }
        if adapter?.isUp == false || adapter?.hasCarrier == false {
            return .failure(
                subject, "\(name) on \(node.node), which has the address \(entry.address), has no link.",
                cure: """
                    Check the cable, transceiver and switch port of \(name) on \(node.node). If the adapter is down, run `ip link set \
                    \(name) up`.
                    """
            )
        }
        return .pass(subject, "\(node.node) has \(entry.address) on \(name), in \(entry.subnet ?? "an unknown network").")
    }

    private static func table(_ facts: CollectedFacts, _ used: [String]) -> FactTable {
        let rows = used.flatMap { role in
            facts.answers.compactMap { node -> [String]? in
                guard let entry = node.role(role) else { return nil }
                let adapter = node.network.adapters.first { $0.name == entry.adapter }
                return [
                    word(role).capitalizedFirst, node.node.rawValue, entry.address, entry.subnet ?? "", entry.adapter ?? "",
                    adapter?.mtu.map(String.init) ?? "",
                ]
            }
        }
        return FactTable(
            "Networks and their roles",
            columns: [
                .init("Role"), .init("Node"), .init("Address"), .init("Network"), .init("Adapter"), .init("MTU", isNumber: true),
            ], rows: rows)
    }

    private static func headline(_ findings: [ValidationFinding]) -> String? {
        let failed = findings.filter { $0.verdict == .failure }
        guard let first = failed.first else { return nil }
        let networks = Set(failed.compactMap(\.subject.network))
        let nodes = failed.compactMap { $0.subject.node?.rawValue }.reduce(into: [String]()) { if !$0.contains($1) { $0.append($1) } }
        return "\(NodeList.text(nodes)) \(nodes.count == 1 ? "is" : "are") not on "
            + (networks.count == 1 ? "the \(first.subject.network ?? "network")" : "all networks")
    }

    // MARK: Subnets

    static func sameSubnet(_ facts: CollectedFacts) -> TestOutcome {
        var findings: [ValidationFinding] = []
        for role in roles {
            let entries = facts.answers.compactMap { node in node.role(role).map { (node: node, entry: $0) } }
            let common = CollectedFacts.mostFrequent(entries.compactMap(\.entry.subnet))
            let holders = entries.filter { $0.entry.subnet == common }.map(\.node.node)
            findings += entries.map { node, entry in
                let subject = subject(node, role)
                guard let subnet = entry.subnet, let common else {
                    return .warning(
                        subject, "\(entry.address) is not assigned to a network adapter of \(node.node), so its subnet is unknown.",
                        cure: "See the test network/networks for details.")
                }
                guard subnet != common else { return .pass(subject, "\(entry.address) is in \(common).") }
                let length = common.split(separator: "/").last.map(String.init) ?? ""
                let isOnlyLength = subnet.split(separator: "/").first == common.split(separator: "/").first
                let device = entry.adapter ?? "its adapter"
                return .failure(
                    subject,
                    "\(entry.address) of \(node.node) is in \(subnet), but the \(word(role)) of \(NodeList.text(holders)) is \(common).",
                    cure: isOnlyLength
                        ? """
                        Correct the prefix length on \(node.node) with `ip address replace \(entry.address)/\(length) dev \
                        \(device)`, and remove the address with the wrong length. Also update the persistent network configuration.
                        """
                        : "Give \(node.node) an address in \(common) on \(device), and set it as addresses.\(role) in its node.yaml.")
            }
        }
        findings += facts.answers.filter { node in !findings.contains { $0.subject.node == node.node } }.map {
            $0.unknown("network adapters")
        }
        let apart = findings.filter { $0.verdict == .failure }
        let networks = Set(apart.compactMap(\.subject.network)).sorted()
        return .judged(findings) { "\($0) and the other nodes are in different subnets of the \(NodeList.text(networks))" }
    }

    // MARK: Redundancy

    static func redundancy(_ facts: CollectedFacts) -> TestOutcome {
        let hasFallback = usesMigrationLink(facts.answers)
        return TestOutcome(
            facts.eachNode { node in
                guard let first = node.role("cluster"), let name = first.adapter,
                    let adapter = node.network.adapters.first(where: { $0.name == name })
                else { return node.unknown("network adapters") }
                let fallback = hasFallback ? migrationFallback(of: node, beside: first, adapter) : nil
                guard let second = node.role("cluster2"), let other = second.adapter else {
                    // A bond with a failed port needs a repair in any case.
                    return (node.isBond(adapter.lower ?? name) ? nil : fallback) ?? single(node, first, adapter)
                }
                let base = adapter.lower ?? name
                let otherBase = node.network.adapters.first { $0.name == other }.flatMap(\.lower) ?? other
                if base == otherBase, !node.isBond(base) {
                    return .warning(
                        .node(node.node), "Both cluster networks of \(node.node) use \(base), so one cable failure disconnects both.",
                        cure: "Move \(second.address) of \(node.node) to another network adapter on another switch.")
                }
                if let subnet = first.subnet, subnet == second.subnet {
                    return .warning(
                        .node(node.node),
                        """
                        Both cluster networks of \(node.node) are in \(subnet), so Linux sends all their traffic over one network \
                        adapter.
                        """,
                        cure: "Give the second cluster network its own subnet on all nodes.")
                }
                return .pass(.node(node.node), "\(node.node) reaches the other nodes over two networks, through \(name) and \(other).")
            })
    }

    /// Whether the migration network is a cluster link, or becomes one when these nodes form a cluster.
    private static func usesMigrationLink(_ nodes: [NodeInventory]) -> Bool {
        let addresses = nodes.map { node in
            NodeAddresses(
                rings: ["cluster", "cluster2"].compactMap { node.role($0)?.address },
                migration: (node.role("migration") ?? node.role("cluster"))?.address ?? "")
        }
        return NodeAddresses.allowMigrationLink(addresses) && !nodes.contains { $0.network.hasMigrationLink == false }
    }

    /// A pass if the migration network has its own subnet and its own working adapter.
    private static func migrationFallback(of node: NodeInventory, beside first: AddressRole, _ adapter: AdapterFacts) -> ValidationFinding?
    {
        guard let migration = node.role("migration"), migration.subnet != first.subnet,
            let other = node.network.adapters.first(where: { $0.name == migration.adapter }), other.hasCarrier == true,
            other.lower ?? other.name != adapter.lower ?? adapter.name
        else { return nil }
        return .pass(
            .node(node.node), "If \(adapter.name) on \(node.node) fails, the cluster uses the migration network through \(other.name).")
    }

    private static func single(_ node: NodeInventory, _ first: AddressRole, _ adapter: AdapterFacts) -> ValidationFinding {
        let base = adapter.lower ?? adapter.name
        if node.isBond(base) {
            let ports = node.network.adapters.filter { $0.upper == base && $0.hasCarrier == true }
            return ports.count >= 2
                ? ValidationFinding.pass(
                    .node(node.node), "\(base) on \(node.node) is a bond of \(NodeList.text(ports.map(\.name))), all with a link.")
                : ValidationFinding.warning(
                    .node(node.node),
                    "\(base) on \(node.node) is a bond in which \(ports.count) \(ports.count == 1 ? "port has" : "ports have") a link.",
                    cure: "Check the cables and switch ports of the bond's other adapters on \(node.node).")
        }
        let migration = node.role("migration")
        let spare = migration.flatMap { $0.subnet != nil && $0.subnet != first.subnet ? $0 : nil }
        return .warning(
            .node(node.node),
            """
            \(node.node) reaches the other nodes through only one network adapter, \(base) in \(first.subnet ?? first.address). If the \
            adapter, its cable or its switch fails, the node is isolated.
            """,
            // The same for all nodes, so that a report says it once.
            cure: spare.map { _ in
                """
                Connect the nodes with a second network that has its own switch, and set it as addresses.cluster2 in each node.yaml. \
                If you have no second network, give the migration network its own adapter on every node, and keep the fallback to \
                it enabled. See: apus cluster quorum
                """
            })
    }
}
