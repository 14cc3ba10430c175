import ClusterModel
import Executors
import Logging
import NodeContext
import Restic

/// Tracks whether this node can open the repositories that running restores read from. A VM that fails over needs its repository.
package actor RestoreSourceProbe {
    private static let interval = Duration.seconds(60)
    /// Most restores of small VMs end before their first test.
    private static let delay = Duration.seconds(10)

    private struct Source {
        /// nil until the first test.
        var opens: Bool?
        var next = ContinuousClock.now + RestoreSourceProbe.delay
    }

    private let catalog: BackupCatalog
    private var sources: [String: Source] = [:]

    package init(environment: NodeEnvironment) { catalog = BackupCatalog(environment: environment) }

    /// Runs until it is canceled.
    package func run() async {
        for await _ in ticks(every: .seconds(5)) { await testSources(dueAt: .now, with: { await self.canOpen($0) }) }
    }

    /// Tests each repository whose next test is due.
    func testSources(dueAt now: ContinuousClock.Instant, with canOpen: @Sendable (String) async -> Bool) async {
        for (location, source) in sources where now >= source.next {
            let opens = await canOpen(location)
            if sources[location] != nil { sources[location] = Source(opens: opens, next: .now + Self.interval) }
        }
    }

    /// The faults by location; nil if there are none. Later tests cover these locations.
    package func faults(of locations: Set<String>) -> [String: NodeFault]? {
        sources = Dictionary(uniqueKeysWithValues: locations.map { ($0, sources[$0] ?? Source()) })
        let faults = sources.filter { $0.value.opens != true }.mapValues { source in
            NodeFault(
                source.opens == nil ? .unknown : .degraded,
                "\(source.opens == nil ? "has not yet opened" : "cannot open") the backup repository that the VM is being restored from",
                remedy: "Wait for the restore, or make the repository available on that node.")
        }
        return faults.isEmpty ? nil : faults
    }

    func canOpen(_ location: String) async -> Bool {
        do {
            try await catalog.repository(at: location).open()
            return true
        } catch {
            catalog.logger.info("cannot open the repository of a running restore", metadata: ["reason": "\(error)"])
            return false
        }
    }
}
