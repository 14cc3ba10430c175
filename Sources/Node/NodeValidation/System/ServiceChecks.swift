import ClusterModel
import Validation

/// Services and ports.
enum ServiceTests: TestFamily {
    static let tests = [NodeTest(SystemCatalogue.services, .facts(services)), NodeTest(SystemCatalogue.ports, .facts(ports))]

    static func services(_ facts: CollectedFacts) -> TestOutcome {
        let findings = facts.answers.flatMap { node -> [ValidationFinding] in
            if node.software.services.isEmpty { return [node.unknown("services")] }
            func unit(_ name: String) -> ServiceFacts? { node.software.services.first { $0.name == name } }
            var findings: [ValidationFinding] = []
            if unit("pacemaker.service")?.activeState == "active" {
                findings.append(
                    ValidationFinding.failure(
                        .node(node.node, item: "pacemaker.service"),
                        "Pacemaker is running on \(node.node). Pacemaker and Apus cannot both manage the node.",
                        cure: "Run `systemctl disable --now pacemaker corosync` on \(node.node), or leave the node out of the cluster."))
            }
            if facts.subject.cluster == nil, unit("corosync.service")?.activeState == "active", node.software.hasCorosyncExample != true {
                findings.append(
                    ValidationFinding.failure(
                        .node(node.node, item: "corosync.service"),
                        "Corosync is running on \(node.node), which is not in an Apus cluster. The node belongs to another cluster.",
                        cure: "When you no longer need that cluster, run `systemctl disable --now corosync` on \(node.node)."))
            }
            if unit("unattended-upgrades.service")?.activeState == "active" {
                findings.append(
                    ValidationFinding.warning(
                        .node(node.node, item: "unattended-upgrades.service"),
                        """
                        \(node.node) installs updates automatically. If all nodes do so at the same time, they all restart their \
                        services at once.
                        """,
                        cure: "Schedule the updates for one node at a time, or prevent them from restarting apusd, corosync and QEMU."))
            }
            if let state = unit("apusd.service")?.enabledState, state != "enabled" {
                findings.append(
                    ValidationFinding.warning(
                        .node(node.node, item: "apusd.service"),
                        "apusd is \(state) on \(node.node), so it does not start at boot.",
                        cure: "Run `systemctl enable apusd` on \(node.node)."))
            }
            return findings.isEmpty ? [ValidationFinding.pass(.node(node.node), "No conflicting services were found.")] : findings
        }
        return .judged(findings) { "services of another cluster are running on \($0)" }
    }

    static func ports(_ facts: CollectedFacts) -> TestOutcome {
        let findings = facts.answers.flatMap { node -> [ValidationFinding] in
            var taken = node.network.listeners.filter { $0.transport == "tcp" && (49_152...49_215).contains($0.port) }
            // A member's own Corosync has these; before that nobody should.
            if facts.subject.cluster == nil {
                // That of the package's example ends when Apus starts its own.
                let example = node.software.hasCorosyncExample == true ? "127.0.0.1" : nil
                taken += node.network.listeners.filter { $0.transport == "udp" && $0.address != example }
            }
            guard !taken.isEmpty else { return [ValidationFinding.pass(.node(node.node), "The ports are free.")] }
            return taken.map { listener in
                let isCorosync = listener.transport == "udp"
                return ValidationFinding(
                    isCorosync ? .failure : .warning, .node(node.node, item: "\(listener.transport) \(listener.port)"),
                    reason:
                        "\(listener.program ?? "A program") on \(node.node) listens on \(listener.transport.uppercased()) port \(listener.port) of "
                        + "\(listener.address), which \(isCorosync ? "Corosync needs" : "incoming migrations may need").",
                    cure: """
                        Run `ss -lnp\(isCorosync ? "u" : "t") sport = :\(listener.port)` on \(node.node) to identify the program, then \
                        stop it.
                        """
                )
            }
        }
        return .judged(findings) { "ports that Corosync needs are in use on \($0)" }
    }
}
