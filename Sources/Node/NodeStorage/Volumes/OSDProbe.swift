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
            for await _ in ticks(every: .seconds(1)) {
                guard let state = await context.engine.view?.state else { continue }
                wanted = Set((state.backends ?? [:]).filter { state.disks[$0.key] != nil }.values.compactMap(\.rbd).map(Self.pool))
                for pool in wanted where results[pool] == nil {
                    results[pool] = OSDReachability()
                    group.addTask { await self.monitor(pool) }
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

    private func monitor(_ pool: RBDImage) async {
        defer { results[pool] = nil }
        var (survey, rounds, delay) = (OSDSurvey?.none, 0, Duration.zero)
        await poll(within: nil, every: delay) { () -> Bool in
            guard wanted.contains(pool) else { return true }
            do {
                let current = if let survey { survey } else { try await OSDSurvey.connect(to: pool) }
                let start = clock.now
                let silent = try await current.silentOSDs()
                results[pool]?.record(silent: silent, askedAt: start, completedAt: clock.now)
                rounds = (rounds + 1) % Self.roundsPerConnection
                // A silent OSD is asked again at once, because a failover may depend on the result.
                (survey, delay) = (rounds == 0 ? nil : current, silent.isEmpty ? Self.interval : .zero)
            } catch {
                logger.info("cannot query the OSDs of a Ceph pool", metadata: ["pool": "\(pool.pool)", "reason": "\(error)"])
                results[pool]?.recordFailure()
                (survey, rounds, delay) = (nil, 0, Self.interval / 2)
            }
            return false
        }
    }
}
