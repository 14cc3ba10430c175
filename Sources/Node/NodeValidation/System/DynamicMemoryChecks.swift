import ClusterModel
import QEMU
import Validation

/// Checks that each node can limit the memory of a VM.
enum DynamicMemoryChecks: TestFamily {
    static let questions: [any ProbeQuestion.Type] = [MemoryLimitQuestion.self]
    static let tests = [NodeTest(SystemCatalogue.dynamicMemory, .whole(run))]

    @Sendable private static func run(_ context: StepContext) async throws -> TestOutcome {
        let findings = try await context.facts.answers.concurrentMap(atMost: 8) { inventory in
            finding(on: inventory.node, try await context.ask(MemoryLimitQuestion(), of: inventory.node))
        }
        return .judged(findings) { "Dynamic memory is restricted on \($0)" }
    }

    /// A fault is only a warning, because it affects only VMs with dynamic memory.
    static func finding(on node: NodeName, _ evidence: MemoryLimitQuestion.Evidence) -> ValidationFinding {
        if !evidence.isEnabled {
            return .warning(
                .node(node), "\(node) reclaims memory without limits, so a guest that ignores its balloon can exhaust the host's memory.",
                cure: "Remove memoryLimits: false from node.yaml.")
        }
        guard let problem = evidence.problem else { return .pass(.node(node), "\(node) can limit the memory of VMs.") }
        return .warning(
            .node(node), "\(node) cannot limit the memory of VMs, so it does not reclaim memory. \(problem)",
            cure: "Boot the host with systemd and the cgroup v2 memory controller.")
    }
}

/// Sets a memory limit on a trial scope.
struct MemoryLimitQuestion: ProbeQuestion {
    struct Evidence: Hashable, Sendable, Codable {
        /// The setting `memoryLimits`.
        var isEnabled: Bool
        /// Why the trial failed; nil if it passed or was skipped.
        var problem: String?
    }
    static let name = "memory-limit"

    func answer(_ context: ProbeContext) async throws -> Evidence {
        guard context.configuration.memoryLimits else { return Evidence(isEnabled: false, problem: nil) }
        do { try await MachineScope.tryMemoryLimit() } catch { return Evidence(isEnabled: true, problem: "\(error)") }
        return Evidence(isEnabled: true, problem: nil)
    }
}
