import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext
import RecoveryPoints
import VMRuntime

/// Commits a failover whose guest is paused because its recovery points leave no space for a converted disk (decision 0093).
///
/// The administrator has chosen a thick disk so that the guest never waits for space. A disk that was always thin can pause its guest.
struct AutomaticCommit: SitePart {
    let service: MachineService
    let runtime: SiteRuntime

    /// Runs until it is canceled.
    func run() async {
        var failed: Set<UUID> = []
        while await clock.sleep(about: .seconds(1)) {
            guard gate.mayStart, let own = registry.nodeID, let state = await registry.state else { continue }
            let candidates = state.machines.values.filter { $0.owner == own && $0.uncommittedFailover?.isRestoring == false }
            failed.formIntersection(candidates.map(\.machine.definition.id))
            for entry in candidates {
                guard let vm = tools.handle(of: entry.name) else { continue }
                do {
                    try await commitIfNeeded(entry, vm)
                } catch {
                    guard failed.insert(entry.machine.definition.id).inserted else { continue }
                    let cause = translate(error, while: "Committing the failover of \(entry.name)").message
                    recordEvent(entry.name, "Apus failed to free the space of the recovery points, and will retry. \(cause)", .warning)
                }
            }
        }
    }

    private func commitIfNeeded(_ entry: ClusterMachine, _ vm: isolated some SiteHandle) async throws {
        let full = try await vm.disksWithoutSpace()
        guard !full.isEmpty else { return }
        let points = try await replicas.storedPoints(of: entry)
        let replicated = try points.flatMap { try PointMetadata($0).definition.disks }
        guard replicated.contains(where: { $0.isThin != true && full.contains($0.name) }) else { return }
        if entry.machine.detached != nil {
            try await replicas.exclusively(entry.machine.definition.id, "Committing the failover of \(entry.name)") { access in
                try await access.disks(enforcingQuota: false).keepDetachedDisks(of: points.last)
            }
        }
        try await FailoverSteps(service: service, runtime: runtime).commit(vm)
        let report = PointRetention.report(deleting: points.filter { !$0.isPinned }.map(\.summary), of: entry.name, lacksSpace: true)
        let outcome = "The failover of \(entry.name) was committed automatically, so that the guest can continue."
        recordEvent(entry.name, ([outcome] + report).joined(separator: " "), .warning)
    }
}
