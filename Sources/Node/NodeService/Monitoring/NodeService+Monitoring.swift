import ClusterAPI
import ClusterModel
import ClusterRules
import Membership
import QEMU

extension NodeService: MonitoringOperations {
    public func loads() async throws(APIError) -> [NodeLoad] { await machineService.loads.all() }

    public func metrics() async throws(APIError) -> MetricsPage {
        let node = configuration.node
        // A node that is no member now, or not yet, has no report, and the rest to tell all the same.
        let report = context == nil ? nil : try? await cluster.clusterStatus()
        let state = await machineService.registry.state
        var metrics = NodeMetrics(node: node, version: ApusVersion.current)
        if context?.member != nil { (metrics.isOpen, metrics.isIsolated) = (report?.isOpen ?? false, machineService.tools.gate.isIsolated) }
        metrics.load = try? await machineService.loads.own()
        // Its source tells of one that is on its way here.
        metrics.machines = try await machineService.ownMachines().filter { $0.state != .incoming }
        metrics.isKVMWorking = host.hypervisor.status.isKVMWorking
        metrics.dataPath = storage.dataPath?.status
        metrics.volumes = state?.volumes ?? [:]
        metrics.migrations = machineService.tools.departures.history.endings
        metrics.lastBlackoutMilliseconds = machineService.tools.departures.history.records().lazy.compactMap(\.blackoutMilliseconds).first
        if isTellingOfAll(report) {
            await disksSeen.renew(after: .seconds(60)) { [storage] _ in try? await storage.inventory() }
            metrics.cluster = .init(
                report: report, machines: state?.machines.mapValues(\.desired) ?? [:], backups: state?.lastBackups ?? [:],
                disks: await disksSeen.known?.map { state?.annotated($0) ?? $0 })
        }
        return metrics.page
    }

    /// The coordinator does. One that is cut off may still take itself for it, so it needs quorum too.
    private func isTellingOfAll(_ report: ClusterStatusReport?) -> Bool {
        guard context != nil else { return peers.isCoordinator }
        guard let report, report.isOpen else { return false }
        return report.nodes.contains { $0.isCoordinator && $0.name == configuration.node }
    }
}
