import ClusterAPI
import ClusterModel
import Executors
import Logging
import Membership
import NodeContext
import QEMU

/// Probes the host again after an update of QEMU and while KVM does not work, and reports when KVM fails or recovers.
package struct HypervisorMonitor: Sendable {
    package let hypervisor: Hypervisor
    package let node: NodeName
    package let context: ClusterContext
    package let logger: Logger

    package init(hypervisor: Hypervisor, node: NodeName, context: ClusterContext, logger: Logger) {
        self.hypervisor = hypervisor
        self.node = node
        self.context = context
        self.logger = logger
    }

    private static let checkInterval = Duration.seconds(5)

    /// Runs until cancelled.
    package func run() async {
        var logged: Hypervisor.Status?
        var isFailureRecorded = false
        var (backoff, nextProbe) = (Self.checkInterval, ContinuousClock.now + Self.checkInterval)
        for await _ in ticks(every: Self.checkInterval, startsNow: true) {
            if !hypervisor.needsRefresh {
                backoff = Self.checkInterval
            } else if ContinuousClock.now >= nextProbe {
                do { try await hypervisor.refresh() } catch {
                    logger.warning("the hypervisor cannot be probed", metadata: ["error": "\(error)"])
                }
                // A node that is out of service retries more often than one that can run VMs.
                backoff = min(backoff * 2, .seconds(hypervisor.status.problem == nil ? 600 : 30))
                nextProbe = .now + backoff
            }
            let status = hypervisor.status
            if status != logged { log(status) }
            logged = status
            if isFailureRecorded != (status.problem != nil), await recordEvent(problem: status.problem) { isFailureRecorded.toggle() }
        }
    }

    private func log(_ status: Hypervisor.Status) {
        if let problem = status.problem { return logger.error("KVM is not available", metadata: ["reason": "\(problem)"]) }
        logger.notice(
            "guests run with \(status.facts.acceleration.rawValue)",
            metadata: [
                "evidence": "\(status.facts.evidence)", "qemu": "\(status.facts.version)",
                "vhost-net": "\(status.vhostNet.problem ?? "available")",
            ])
    }

    /// - Returns: Whether the event is in the cluster's log. Without quorum it is not, and the caller tries again.
    private func recordEvent(problem: String?) async -> Bool {
        guard let member = context.member, await context.engine.state().phase == .open else { return false }
        let note = EventNote(
            node: member.nodeID, severity: problem == nil ? .information : .error, cause: problem.map { "KVM check failed: \($0)." },
            sentence: problem == nil ? "KVM works again on \(node)." : "\(node) accepts no VMs because it cannot use KVM.")
        if case .applied = await context.engine.submit(.noteEvent(note: note), requestedBy: nil).outcome { return true }
        return false
    }
}
