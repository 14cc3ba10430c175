import ClusterModel
import ClusterRules
import Validation

/// Adapters and bridges.
enum LinkTests: TestFamily {
    static let tests = [
        NodeTest(NetworkCatalogue.linkSpeed, .facts(linkSpeed)), NodeTest(NetworkCatalogue.bridges, .facts(bridges)),
        NodeTest(NetworkCatalogue.multicast, .facts(multicast)),
    ]

    /// Mbit/s. Below it a machine's memory takes minutes to move, and a disk's data longer than its guest waits.
    private static let slow = 1_000

    static func linkSpeed(_ facts: CollectedFacts) -> TestOutcome {
        var findings: [ValidationFinding] = []
        for role in AddressTests.roles {
            let links = facts.answers.compactMap { node -> (node: NodeInventory, adapter: AdapterFacts)? in
                guard let name = node.role(role)?.adapter, let adapter = node.network.adapters.first(where: { $0.name == name }) else {
                    return nil
                }
                return (node, adapter)
            }
            let fastest = links.max { ($0.adapter.speedMbitPerSecond ?? 0) < ($1.adapter.speedMbitPerSecond ?? 0) }
            findings += links.map { speed(of: $0.adapter, on: $0.node, role, fastest: fastest) }
        }
        // A node that bears none of its addresses says so once.
        findings += facts.answers.filter { node in !findings.contains { $0.subject.node == node.node } }.map {
            $0.unknown("network adapters")
        }
        return TestOutcome(findings)
    }

    private static func speed(
        of adapter: AdapterFacts, on node: NodeInventory, _ role: String, fastest: (node: NodeInventory, adapter: AdapterFacts)?
    ) -> ValidationFinding {
        let subject = AddressTests.subject(node, role)
        let name = "\(adapter.name) of \(node.node)"
        guard let speed = adapter.speedMbitPerSecond, speed > 0 else {
            // virtio and its like carry what the machine below gives them.
            let isVirtual = adapter.driver.map { $0.hasPrefix("virtio") } ?? (adapter.kind != "physical")
            return isVirtual
                ? ValidationFinding.notApplicable(subject, "\(name) is virtual and has no link speed.")
                : ValidationFinding.warning(
                    subject, "\(name) does not report its link speed.",
                    cure: "Check `ethtool \(adapter.name)` on \(node.node). An adapter without a link reports no speed.")
        }
        let figures = [Figure("Link speed", Double(speed) * 1e6, .bitsPerSecond)]
        func warning(_ reason: String, cure: String? = nil) -> ValidationFinding {
            ValidationFinding.warning(subject, reason, cure: cure, figures: figures)
        }
        if adapter.isFullDuplex == false {
            return warning(
                "\(name) runs at \(text(speed)) half duplex, so it cannot send and receive at the same time.",
                cure: """
                    Enable autonegotiation on both ends: run `ethtool -s \(adapter.name) autoneg on` on \(node.node), and enable it on \
                    the switch port.
                    """
            )
        }
        if let fastest, let best = fastest.adapter.speedMbitPerSecond, best > speed {
            return warning(
                """
                \(name) runs at \(text(speed)), but \(fastest.adapter.name) of \(fastest.node.node) on the same network runs at \
                \(text(best)).
                """,
                cure: """
                    Check the cable, transceiver and switch port of \(name). `ethtool \(adapter.name)` shows the speeds that both ends \
                    advertise.
                    """
            )
        }
        if speed < slow, role == "migration" || role == "storage" {
            return warning(
                "\(name) connects to the \(AddressTests.word(role)) at \(text(speed)), but at least 1 Gbit/s is recommended.",
                cure: "Use an adapter with at least 1 Gbit/s for the \(AddressTests.word(role)).")
        }
        return .pass(
            subject, "\(adapter.name) runs at \(text(speed))\(adapter.isFullDuplex == true ? ", full duplex" : "").", figures: figures)
    }

    /// `100 Mbit/s`, `2.5 Gbit/s`.
    static func text(_ megabits: Int) -> String {
        guard megabits >= 1_000 else { return "\(megabits) Mbit/s" }
        let tenths = megabits / 100
        return tenths % 10 == 0 ? "\(tenths / 10) Gbit/s" : "\(tenths / 10).\(tenths % 10) Gbit/s"
    }

    // MARK: Bridges

    static func bridges(_ facts: CollectedFacts) -> TestOutcome {
        let nodes = facts.answers.map { (node: $0, bridges: $0.network.bridges.filter { !isPrivate($0.name) }) }
        let names = Set(nodes.flatMap { $0.bridges.map(\.name) }).sorted()
        let common = names.filter { name in nodes.allSatisfy { $0.bridges.contains { $0.name == name } } }
        var findings: [ValidationFinding] = []
        for (node, bridges) in nodes {
            if node.network.adapters.isEmpty {
                findings.append(node.unknown("network adapters"))
            } else if bridges.isEmpty {
                let others = nodes.filter { !$0.bridges.isEmpty }
                findings.append(
                    ValidationFinding(
                        others.isEmpty ? .warning : .failure, .node(node.node),
                        reason: "\(node.node) has no bridge, so VMs with a network adapter cannot run there.",
                        cure: make(others.first?.bridges.first?.name ?? "br0", on: node.node)))
            } else {
                findings += names.map { bridge($0, of: node, bridges, nodes, isNoneCommon: common.isEmpty) }
            }
        }
        let failing = findings.filter { $0.verdict == .failure }
        let headline = failing.isEmpty ? nil : "\(NodeList.text(nodes.map(\.node.node))) have no bridge in common"
        return TestOutcome(findings, tables: table(nodes), headline: headline)
    }

    private static func bridge(
        _ name: String, of node: NodeInventory, _ bridges: [BridgeFacts], _ nodes: [(node: NodeInventory, bridges: [BridgeFacts])],
        isNoneCommon: Bool
    ) -> ValidationFinding {
        let subject = FindingSubject.node(node.node, item: name)
        let peers = nodes.filter { $0.node.node != node.node }.compactMap { peer in
            peer.bridges.first { $0.name == name }.map { (node: peer.node.node, bridge: $0) }
        }
        guard let own = bridges.first(where: { $0.name == name }) else {
            let has =
                "\(NodeList.text(peers.map(\.node))) \(peers.count == 1 ? "has" : "have") the bridge \(name), but \(node.node) does not"
            return ValidationFinding(
                isNoneCommon ? .failure : .warning, subject,
                reason: "\(has). A VM on \(name) cannot migrate there."
                    + (isNoneCommon ? " \(node.node) has \(NodeList.text(bridges.map(\.name))) instead." : ""),
                cure: isNoneCommon && bridges.count == 1
                    ? """
                    Use the same bridge name on all nodes. On \(node.node), run `ip link set \(bridges[0].name) down; ip link set \
                    \(bridges[0].name) name \(name); ip link set \(name) up`. Also update its persistent network configuration.
                    """
                    : make(name, on: node.node))
        }
        func differs(_ what: String, _ value: (BridgeFacts) -> String) -> ValidationFinding? {
            guard let other = peers.first(where: { value($0.bridge) != value(own) }) else { return nil }
            return .warning(
                subject, "\(name) on \(node.node) has \(what) \(value(own)), but on \(other.node) it has \(value(other.bridge)).",
                cure: "Give \(name) the same \(what) on both nodes.")
        }
        if own.ports.isEmpty, let other = peers.first(where: { !$0.bridge.ports.isEmpty }) {
            return .warning(
                subject,
                """
                \(name) on \(node.node) has no uplink, but on \(other.node) it has \(NodeList.text(other.bridge.ports)). A VM would \
                lose its network connection when it migrates to \(node.node).
                """,
                cure: """
                    Run `ip link set ADAPTER master \(name)` on \(node.node), where ADAPTER is the network adapter that connects to \
                    the VM network.
                    """
            )
        }
        if let delay = own.portDelaySeconds, delay > 0 {
            return .warning(
                subject,
                """
                \(name) on \(node.node) has spanning tree enabled. A VM that starts on or migrates to this node has no network \
                connection for up to \(delay) s.
                """,
                cure: """
                    If \(name) has only one path to the switch, disable spanning tree: run `ip link set \(name) type bridge stp_state \
                    0` on \(node.node), and update its persistent network configuration. Otherwise, shorten the delay: ip link set \
                    \(name) type bridge forward_delay 200
                    """
            )
        }
        return differs("VLANs") { $0.isVLANAware == true ? list($0.vlans) : "none" }
            ?? differs("MTU") { $0.mtu.map(String.init) ?? "unknown" }
            ?? ValidationFinding.pass(
                subject,
                "Ports: \(own.ports.isEmpty ? "none" : NodeList.text(own.ports))"
                    + (own.isVLANAware == true ? ". VLANs: \(list(own.vlans))." : "."))
    }

    /// Once a bridge has heard a querier, it sends groups only to ports that asked for them, and a machine that has moved asks when it is asked.
    static func multicast(_ facts: CollectedFacts) -> TestOutcome {
        TestOutcome(facts.answers.flatMap { $0.network.adapters.isEmpty ? [$0.unknown("network adapters")] : multicast($0) })
    }

    private static func multicast(_ node: NodeInventory) -> [ValidationFinding] {
        let bridges = node.network.bridges.filter { !isPrivate($0.name) }
        guard !bridges.isEmpty else { return [.notApplicable(.node(node.node), "\(node.node) has no bridge.")] }
        return bridges.map { bridge in
            let subject = FindingSubject.node(node.node, item: bridge.name)
            guard bridge.sendsGroupsToAskers == true else {
                return .pass(subject, "\(bridge.name) forwards multicast traffic to all VMs that need it.")
            }
            return .warning(
                subject,
                """
                \(bridge.name) on \(node.node) has multicast snooping enabled and sends no queries. If a router sends queries, a VM \
                that migrates to this node receives no multicast traffic for up to two minutes and may be unreachable over IPv6.
                """,
                cure: """
                    Run `ip link set \(bridge.name) type bridge mcast_snooping 0` on \(node.node), and update its persistent network \
                    configuration.
                    """
            )
        }
    }

    private static func make(_ name: String, on node: NodeName) -> String {
        """
        Create the bridge on \(node) with `ip link add \(name) type bridge; ip link set \(name) up; ip link set ADAPTER master \
        \(name)`, where ADAPTER is the network adapter that connects to the VM network. Also add the bridge to the persistent network \
        configuration.
        """
    }

    /// Bridges that other software keeps for itself, alike on no two nodes: of Docker, Podman, LXC, libvirt's own network and Kubernetes.
    static func isPrivate(_ name: String) -> Bool {
        let isDockers = name.hasPrefix("br-") && name.count == 15 && name.dropFirst(3).allSatisfy(\.isHexDigit)
        // Those for the networks of the cluster have a test of their own.
        return isDockers || NetworkPlan.isOwn(name)
            || ["docker", "podman", "lxcbr", "lxdbr", "virbr", "cni"].contains { prefix in
                name.hasPrefix(prefix) && name.dropFirst(prefix.count).allSatisfy(\.isNumber)
            }
    }

    /// `1, 10 to 20`.
    static func list(_ numbers: [Int]) -> String {
        var ranges: [(first: Int, last: Int)] = []
        for number in numbers.sorted() {
            if let last = ranges.last?.last, last < number, number - 1 == last {
                ranges[ranges.count - 1].last = number
            } else {
                ranges.append((number, number))
            }
        }
        return ranges.isEmpty
            ? "none" : ranges.map { $0.first == $0.last ? "\($0.first)" : "\($0.first) to \($0.last)" }.joined(separator: ", ")
    }

    private static func table(_ nodes: [(node: NodeInventory, bridges: [BridgeFacts])]) -> [FactTable] {
        let rows = nodes.flatMap { node, bridges in
            bridges.map { bridge in
                [
                    node.node.rawValue, bridge.name, bridge.ports.joined(separator: ", "),
                    bridge.isVLANAware == true ? list(bridge.vlans) : "not VLAN-aware", bridge.mtu.map(String.init) ?? "",
                ]
            }
        }
        guard !rows.isEmpty else { return [] }
        return [
            FactTable(
                "Bridges",
                columns: [.init("Node"), .init("Bridge"), .init("Ports"), .init("VLANs"), .init("MTU", isNumber: true)], rows: rows)
        ]
    }
}
