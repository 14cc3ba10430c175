import ClusterAPI
import ClusterModel
import Logging
import MachineRules
import NodeContext
import QEMU

/// Keeps a replicated VM from running at a site that does not own it (decision 0057).
extension VMController {
    private var siteObstacle: String? {
        get async {
            guard let entry = await logEntry else { return nil }
            return await tools.secondSite.obstacle(toStarting: entry, tools)
        }
    }

    /// Rejects a requested start unless this site may run the VM.
    func requireSiteOwnership() async throws(APIError) {
        if let obstacle = await siteObstacle { throw error(.refused, obstacle) }
    }

    /// Returns true if an automatic start must wait for the other site. Another node would have to wait too, so this is no start failure.
    func deferStartForSite() async -> Bool {
        let obstacle = await siteObstacle
        rest.awaitsSite = obstacle != nil
        if let obstacle { show(.stopped, note: obstacle) }
        return rest.awaitsSite
    }

    /// Cancels an interrupted planned move, whose release could otherwise reach the log while the new guest runs.
    func cancelSiteMove(of entry: ClusterMachine) async throws {
        guard let move = entry.replication?.move else { return }
        try await registry.settle(.changeReplication(vm: entry.machine.definition.id, change: .cancelMove(id: move)), requestedBy: nil) {
            _ in false
        }
    }

    /// Powers off the guest of a VM that the other site has taken over, even during another operation.
    func stopSuperseded() async {
        if rest.awaitsSite { (rest.awaitsSite, rest.note) = (false, nil) }
        guard let process, !process.hasEnded else { return }
        do {
            try await withOperationLock(for: .failover, within: .seconds(1), while: "Stopping \(name)") { try await endQEMU() }
        } catch {
            do { try await process.kill() } catch { return log("failed to power off a superseded VM", error, .error) }
        }
        recordEvent(name, "\(name) was powered off on \(node) because the other site took it over in a failover.", .warning)
    }
}
