import Ceph
import ClusterModel
import ClusterRules
import DurableFiles
import Executors
import Logging
import Membership
import NodeContext

/// Polls the Ceph pools and file systems below the volumes, and stores the results in `BackendHealth`. The leader also records events.
///
/// Each pool and file has its own task, so a stalled one delays no other.
package actor BackendMonitor {
    private static let interval = Duration.seconds(10)
    /// Ceph applies changed capabilities only to new connections.
    private static let queriesPerConnection = 6
    private static let localRemedy = "If the file was moved, attach it with: apus disk add local NEW-PATH --label LABEL"

    private let environment: NodeEnvironment
    private let context: ClusterContext
    /// The volumes of each pool or file.
    private var sources: [DiskBackend: [DiskID: DiskBackend]] = [:]
    private let sourceChanges = Broadcast()
    private var polled: Set<DiskBackend> = []

    package init(environment: NodeEnvironment, context: ClusterContext) { (self.environment, self.context) = (environment, context) }

    /// Runs until it is canceled.
    package func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.recordEvents() }
            for await _ in ticks(every: .seconds(1)) {
                let state = await context.engine.view?.state
                // A block device has no file system.
                let backends = (state?.backends ?? [:]).filter { state?.disks[$0] != nil && $1.local?.path.hasPrefix("/dev/") != true }
                environment.backendHealth.retain(backends)
                sources = backends.reduce(into: [:]) { $0[Self.source(of: $1.value), default: [:]][$1.key] = $1.value }
                sourceChanges.signal()
                for source in sources.keys where polled.insert(source).inserted { group.addTask { await self.monitor(source) } }
            }
        }
    }

    /// Volumes with the same pool and credentials share one query.
    private static func source(of backend: DiskBackend) -> DiskBackend {
        guard var image = backend.rbd else { return backend }
        image.image = "*"
        return .rbd(image)
    }

    private func monitor(_ source: DiskBackend) async {
        defer { polled.remove(source) }
        while sources[source] != nil, !Task.isCancelled {
            do {
                switch source {
                case .local(let disk): await publish(try await Self.fileSystem(at: disk.path, remedy: Self.localRemedy), of: source)
                case .nfs(let file): await publish(try await Self.fileSystem(at: file.path, remedy: "See: apus share list"), of: source)
                case .rbd(let image):
                    let client = try await CephClient.connect(to: image)
                    let mayBlocklist = try await client.mayBlocklist()
                    for _ in 0..<(mayBlocklist ? Self.queriesPerConnection : 1) where sources[source] != nil && !Task.isCancelled {
                        await publish(.ceph(try await client.health(ofPool: image.pool), mayBlocklist: mayBlocklist), of: source)
                    }
                }
            } catch { await publish(.failed("\(error)"), of: source) }
        }
    }

    /// Stores a reading, and waits until the next one is due or the volumes change.
    private func publish(_ reading: BackendReading, of source: DiskBackend) async {
        guard let volumes = sources[source], !Task.isCancelled else { return }
        for (disk, backend) in volumes { environment.backendHealth.record(reading, of: disk, on: backend) }
        await sourceChanges.wait(within: Self.interval) { sources[source] != volumes }
    }

    /// If the file system hangs, this occupies one thread, and the previous reading expires.
    private static func fileSystem(at path: String, remedy: String) async throws -> BackendReading {
        do throws(FileSystemSpace.Failure) {
            let space = try await runBlocking(within: nil) { () throws(FileSystemSpace.Failure) in try FileSystemSpace(at: path) }
            if let space { return .fileSystem(availableBytes: space.availableBytes, totalBytes: space.totalBytes) }
        } catch {
            return .failed("\(error). Make sure that it is mounted, and that the file exists. \(remedy)")
        }
        throw CancellationError()
    }

    /// Every node tracks the alerts, so that a new leader does not repeat them.
    private func recordEvents() async {
        var alerts = BackendAlerts()
        let start = ContinuousClock.now
        for await _ in ticks(every: .seconds(5)) {
            guard environment.gate.mayStart else { continue }
            let previous = alerts
            for note in alerts.events(after: environment.backendHealth.conditions.mapValues(\.problems), at: .now - start) {
                guard await context.stateToLead() != nil else { break }
                let outcome = await context.submit(.noteEvent(note: note))
                if case .applied = outcome { continue }
                environment.logger.warning("failed to record a storage event, will retry", metadata: ["reason": "\(outcome)"])
                alerts = previous
                break
            }
        }
    }
}
