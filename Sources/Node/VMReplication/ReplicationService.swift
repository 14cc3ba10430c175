import ClusterAPI
import ClusterModel
import NodeContext
import VMRuntime

/// Handles the requests of `apus replica`, and runs the leader's replication tasks.
package struct ReplicationService: ClusterComponent {
    package let environment: NodeEnvironment
    package let context: ClusterContext
    let machines: MachineService

    package init(environment: NodeEnvironment, context: ClusterContext, machines: MachineService) {
        (self.environment, self.context, self.machines) = (environment, context, machines)
    }

    /// The endpoints that this component handles.
    package static let routes: [Route<ReplicationService>] = settingsRoutes

    /// Runs the background tasks until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await applyRules() }
        }
    }
}
