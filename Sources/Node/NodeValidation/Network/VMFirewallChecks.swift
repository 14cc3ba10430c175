import ClusterModel
import Foundation
import QEMU
import Validation

/// Checks that each node can load the firewall rules of VMs, and that no service removes them.
enum VMFirewallChecks: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [VMFirewallQuestion.self]
    static let tests = [NodeTest(NetworkCatalogue.vmFirewall, .whole(run))]

    @Sendable private static func run(_ context: StepContext) async throws -> TestOutcome {
        let findings = try await context.facts.answers.concurrentMap(atMost: 8) { inventory in
            let evidence = try await context.ask(VMFirewallQuestion(), of: inventory.node)
            return finding(on: inventory.node, evidence, services: inventory.software.services)
        }
        return .judged(findings) { "The VM firewall may not work on \($0)" }
    }

    /// A fault is only a warning, because it affects only VMs with a firewall, and placement keeps those off the node.
    static func finding(on node: NodeName, _ evidence: VMFirewallQuestion.Evidence, services: [ServiceFacts]) -> ValidationFinding {
        if let fault = evidence.fault {
            return .warning(.node(node), "\(node) \(fault.problem). VMs with a firewall cannot run there.", cure: fault.remedy)
        }
        let service = services.first { $0.name == "nftables.service" }
        guard evidence.flushesRuleset, service?.activeState == "active" || service?.enabledState == "enabled" else {
            return .pass(.node(node), "\(node) can load VM firewall rules.")
        }
        return .warning(
            .node(node), "On \(node), a reload of nftables.service removes the firewall rules of VMs, and interrupts their connections.",
            cure: "In \(VMFirewallQuestion.configuration), replace `flush ruleset` with commands that flush only your own tables.")
    }
}

/// Loads trial rules in a temporary network namespace.
struct VMFirewallQuestion: ProbeQuestion {
    struct Evidence: Hashable, Sendable, Codable {
        /// Why the trial failed; nil if it passed.
        var fault: NodeFault?
        /// Whether the configuration of nftables.service removes all tables.
        var flushesRuleset: Bool
    }
    static let name = "vm-firewall"
    static let configuration = "/etc/nftables.conf"

    func answer(_ context: ProbeContext) async throws -> Evidence {
        let text = FileManager.default.contents(atPath: Self.configuration).map { String(decoding: $0, as: UTF8.self) }
        return Evidence(fault: await TapFirewall.trial(), flushesRuleset: Self.flushesRuleset(text ?? ""))
    }

    static func flushesRuleset(_ script: String) -> Bool {
        script.split(separator: "\n").contains { $0.contains(/^\s*flush\s+ruleset(\s+netdev)?\s*($|[;#])/) }
    }
}
