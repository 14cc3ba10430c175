import ClusterAPI
import ClusterModel
import Executors
import Foundation
import Heartbeat
import Logging
import Membership
import QEMU
import Watchdog

/// `apus-watchdog` of this node: started when it does not run, and left running when this service ends.
struct WatchdogProcess: Sendable {
    private let settings: WatchdogSettings?
    private let folder: WatchdogFolder
    private let lease: LeaseFile
    private let logger: Logger

    init(_ settings: WatchdogSettings?, runtime: String, logger: Logger) {
        self.settings = settings
        self.logger = logger
        folder = WatchdogFolder(runtime: runtime)
        lease = HeartbeatDirectory(runtime: runtime).watchdogLease
    }

    private var process: DetachedProgram? { DetachedProgram.running(record: folder.processRecord) }

    /// After so long without quorum this host is reset; nil when that is not certain.
    var armedSeconds: Int? { process == nil ? nil : folder.armedSeconds }

    /// One runs that `node.yaml` does not ask for, or not so.
    func isMistaken(as node: NodeID) -> Bool {
        guard let process else { return false }
        guard let arguments = arguments(of: node) else { return true }
        return !process.wasStarted(with: arguments)
    }

    private func arguments(of node: NodeID) -> [String]? {
        settings.map {
            [
                "--folder", folder.path, "--device", $0.device, "--seconds", "\($0.seconds)", "--node", "\(node.rawValue)", "--lease",
                lease.path,
            ]
        }
    }

    /// Does nothing while one runs, or where there is no watchdog.
    func start(as node: NodeID) throws {
        guard process == nil, let arguments = arguments(of: node) else { return }
        try FileManager.default.createDirectory(
            atPath: folder.path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        folder.clear()
        try DetachedProgram.start(
            DetachedProgram.path(besideThisOne: "apus-watchdog"), arguments, log: folder.log, record: folder.processRecord)
        logger.notice("arming the watchdog", metadata: ["log": "\(folder.log)"])
    }

    /// Only when the others do not count on it, or nothing runs here that could write.
    func disarm() async {
        guard process != nil else { return }
        do { try folder.orderDisarming() } catch { return logger.error("failed to disarm the watchdog", metadata: ["reason": "\(error)"]) }
        let end = ContinuousClock.now + .seconds(5)
        while process != nil, ContinuousClock.now < end, await pause(for: .milliseconds(50)) {}
        if process == nil {
            logger.notice("the watchdog is disarmed")
        } else {
            logger.error("failed to disarm the watchdog: its process did not exit", metadata: ["log": "\(folder.log)"])
        }
    }
}

/// The cluster's configuration says of this node's watchdog what is so.
extension MembershipService {
    /// Called every second while an epoch is open.
    func lookAfterWatchdog(_ state: ClusterState) async {
        // Whoever stops the engine disarms it, and nobody may arm it again behind his back.
        guard engineRuns, let member, let own = state.nodes[member.nodeID], own.presence == .up, state.hasLevel(2) else { return }
        let isMistaken = watchdog.isMistaken(as: own.id)
        if !isMistaken {
            do {
                try watchdog.start(as: own.id)
                watchdogProblem = nil
            } catch {
                if watchdogProblem != "\(error)" { logger.error("the watchdog cannot be armed", metadata: ["reason": "\(error)"]) }
                watchdogProblem = "\(error)"
            }
        }
        let seconds = isMistaken ? nil : watchdog.armedSeconds
        if own.watchdogSeconds != seconds {
            let outcome = await context.engine.order(.setWatchdog(node: own.id, seconds: seconds), requestedBy: nil)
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
        guard !running.isEmpty else { return await watchdog.disarm() }
        // The others may start them elsewhere when they have waited for the watchdog.
        let names = running.map(\.rawValue).joined(separator: ", ")
        logger.warning("the watchdog remains armed: VMs are running on this node without quorum", metadata: ["machines": "\(names)"])
    }
}
