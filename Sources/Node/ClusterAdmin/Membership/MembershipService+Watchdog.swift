import ClusterModel
import ClusterRules
import Logging
import Membership
import NodeContext
import NodeHost
import VMRuntime

/// The cluster's configuration says of this node's watchdog what is so.
extension MembershipService {
    /// Called every second while an epoch is open.
    func lookAfterWatchdog(_ state: ClusterState) async {
        // Whoever stops the engine disarms it, and nobody may arm it again behind his back.
        guard context.engineRuns, let member, let own = state.nodes[member.nodeID], own.presence == .up else { return }
        let isMistaken = watchdog.isMistaken(as: own.id)
        // A new process feeds the watchdog when it opens the device, so the other nodes must stop relying on a precise one first.
        if !isMistaken, !own.isWatchdogPrecise {
            do {
                try watchdog.start(as: own.id)
                watchdogProblem = nil
            } catch {
                if watchdogProblem != "\(error)" { logger.error("the watchdog cannot be armed", metadata: ["reason": "\(error)"]) }
                watchdogProblem = "\(error)"
            }
        }
        let seconds = isMistaken ? nil : watchdog.armedSeconds
        let isPrecise = seconds != nil && watchdog.isPrecise
        if own.watchdogSeconds != seconds || own.isWatchdogPrecise != isPrecise {
            let command = ClusterCommand.setWatchdog(node: own.id, seconds: seconds, isPrecise: isPrecise ? true : nil)
            let outcome = await context.engine.submit(command, requestedBy: nil).outcome
            guard case .applied = outcome else { return }
            logger.notice(
                "recorded the watchdog state in the cluster configuration",
                metadata: ["seconds": "\(seconds.map(String.init) ?? "disarmed")"])
        }
        if isMistaken { await watchdog.disarm() }
    }

    /// Disarms the watchdog before this node leaves its ring on request, unless the other nodes rely on the reset.
    func disarmWatchdog() async {
        guard let reason = await reasonToKeepWatchdogArmed() else { return await watchdog.disarm() }
        logger.warning("the watchdog remains armed, and will reset this host", metadata: ["reason": "\(reason)"])
    }

    /// Permits a host shutdown to disarm the watchdog, unless the other nodes rely on the reset. Call it after all jobs have ended.
    package func releaseWatchdogForShutdown() async {
        guard watchdog.armedSeconds != nil else { return }
        guard let reason = await reasonToKeepWatchdogArmed() else { return watchdog.recordCleanStop() }
        logger.info("the watchdog remains armed if the host is shutting down", metadata: ["reason": "\(reason)"])
    }

    /// The other nodes start the VMs of this node after they have waited for the reset, which also discards pending writes.
    private func reasonToKeepWatchdogArmed() async -> String? {
        guard watchdog.armedSeconds != nil else { return nil }
        let running = await machines.running
        return running.isEmpty ? await pendingNFSWrites() : "VMs are running on this node: \(abbreviatedList(running.map(\.rawValue)))"
    }
}
