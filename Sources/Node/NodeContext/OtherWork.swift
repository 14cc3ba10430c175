import ClusterAPI
import Synchronization

/// Long work of parts that stand beside the node service and use it.
package final class OtherWork: Sendable {
    package typealias Source = @Sendable () async -> [ClusterTask]
    private let sources = Mutex<[Source]>([])
    package func add(_ source: @escaping Source) { sources.withLock { $0.append(source) } }

    package init() {}

    package func tasks() async -> [ClusterTask] {
        var tasks: [ClusterTask] = []
        for source in sources.withLock({ $0 }) { tasks += await source() }
        return tasks
    }
}
