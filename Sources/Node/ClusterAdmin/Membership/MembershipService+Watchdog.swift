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
        guard context.engineRuns, let member, let own = state.nodes[member.nodeID], own.presence == .up, state.hasLevel(2) else { return }
        let isMistaken = watchdog.isMistaken(as: own.id)
        // A new process feeds the watchdog when it opens the device, so the other nodes must stop relying on a precise one first.
        if !isMistaken, own.isWatchdogPrecise != true {
            do {
                try watchdog.start(as: own.id)
                watchdogProblem = nil
            } catch {
                if watchdogProblem != "\(error)" { logger.error("the watchdog cannot be armed", metadata: ["reason": "\(error)"]) }
                watchdogProblem = "\(error)"
            }
        }
        let seconds = isMistaken ? nil : watchdog.armedSeconds
        let isPrecise = seconds != nil && watchdog.isPrecise && state.hasLevel(ClusterState.preciseWatchdogLevel) ? true : nil
        if own.watchdogSeconds != seconds || own.isWatchdogPrecise != isPrecise {
            let outcome = await context.engine.order(.setWatchdog(node: own.id, seconds: seconds, isPrecise: isPrecise), requestedBy: nil)
            guard case .applied = outcome else { return }
            logger.notice(
                "recorded the watchdog state in the cluster configuration",
                metadata: ["seconds": "\(seconds.map(String.init) ?? "disarmed")"])
        }
        if isMistaken { await watchdog.disarm() }
    }

    /// Before this node leaves its ring by order.
    func disarmWatchdog() async {
        let running = await machines.running
        guard !running.isEmpty else {
            // The other nodes count on the reset, which discards these writes.
            guard watchdog.armedSeconds != nil, let pending = await pendingNFSWrites() else { return await watchdog.disarm() }
            return logger.warning("the watchdog remains armed, and will reset this host", metadata: ["reason": "\(pending)"])
        }
        // The others may start them elsewhere when they have waited for the watchdog.
        let names = running.map(\.rawValue).joined(separator: ", ")
        logger.warning("the watchdog remains armed: VMs are running on this node without quorum", metadata: ["machines": "\(names)"])
    }
}
