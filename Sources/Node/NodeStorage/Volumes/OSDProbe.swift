import Ceph
import ClusterModel
import ClusterRules
import Executors
import Logging
import Membership
import NodeContext

/// Tracks whether this node reaches every OSD of the Ceph pools below the volumes. Ceph's own health does not cover its clients.
package actor OSDProbe {
    private static let interval = Duration.seconds(10)
    /// A stateful firewall rejects only new connections, and the CRUSH map can change.
    private static let roundsPerConnection = 6

    private let context: ClusterContext
    private let logger: Logger
    private let clock = SystemClock()
    /// By pool and credentials. Each entry has a task that polls it.
    private var results: [RBDImage: OSDReachability] = [:]
    private var wanted: Set<RBDImage> = []

    package init(context: ClusterContext, logger: Logger) { (self.context, self.logger) = (context, logger) }

    /// Runs until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            while await pause(about: .seconds(1)) {
                guard let state = await context.engine.view?.state else { continue }
                wanted = Set((state.backends ?? [:]).filter { state.disks[$0.key] != nil }.values.compactMap(\.rbd).map(Self.pool))
                for pool in wanted where results[pool] == nil {
                    results[pool] = OSDReachability()
                    group.addTask { await self.poll(pool) }
                }
            }
        }
    }

    /// The fault of a volume on an image; nil if all OSDs responded.
    package func fault(of image: RBDImage, label: String) -> NodeFault? {
        (results[Self.pool(of: image)] ?? OSDReachability()).fault(ofVolume: label)
    }

    private static func pool(of image: RBDImage) -> RBDImage {
        var pool = image
        pool.image = "*"
        return pool
    }

    private func poll(_ pool: RBDImage) async {
        defer { results[pool] = nil }
        while wanted.contains(pool), !Task.isCancelled {
            do {
                let survey = try await OSDSurvey.connect(to: pool)
                for _ in 0..<Self.roundsPerConnection where wanted.contains(pool) && !Task.isCancelled {
                    let start = clock.now
                    let silent = try await survey.silentOSDs()
                    results[pool]?.record(silent: silent, askedAt: start, completedAt: clock.now)
                    // A silent OSD is asked again at once, because a failover may depend on the result.
                    if silent.isEmpty { await pause(about: Self.interval) }
                }
            } catch {
                logger.info("cannot query the OSDs of a Ceph pool", metadata: ["pool": "\(pool.pool)", "reason": "\(error)"])
                results[pool]?.recordFailure()
                await pause(about: Self.interval / 2)
            }
        }
    }
}
