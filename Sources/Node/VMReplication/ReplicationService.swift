import ClusterAPI
import ClusterModel
import NodeContext
import VMRuntime

/// Handles the requests of `apus replica`, and runs the leader's replication tasks.
package struct ReplicationService: ClusterComponent {
    package let environment: NodeEnvironment
    package let context: ClusterContext
    let machines: MachineService
    let pointReader: RecoveryPointReader

    package init(environment: NodeEnvironment, context: ClusterContext, machines: MachineService) {
        (self.environment, self.context, self.machines) = (environment, context, machines)
        pointReader = RecoveryPointReader(machines: machines)
    }

    /// The endpoints that this component handles.
    package static let routes: [Route<ReplicationService>] = settingsRoutes + statusRoutes + pointRoutes

    /// Runs the background tasks until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await applyRules() }
            group.addTask { await monitorLag() }
        }
        await pointReader.close()
    }
}
