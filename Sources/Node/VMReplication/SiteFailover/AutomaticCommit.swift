import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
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
        for await _ in ticks(every: .seconds(1), clock: clock) {
            guard gate.mayStart, let own = registry.nodeID, let state = await registry.state else { continue }
            for entry in state.machines.values where entry.owner == own && entry.uncommittedFailover?.isRestoring == false {
                guard let vm = tools.handle(of: entry.name) else { continue }
                do {
                    try await commitIfNeeded(entry, vm)
                } catch {
                    let cause = translate(error, while: "Committing the failover of \(entry.name)").message
                    recordCondition(entry.name, "Apus failed to free the space of the recovery points, and will retry. \(cause)")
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
