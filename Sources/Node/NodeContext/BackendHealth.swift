import ClusterModel
import ClusterRules
import Synchronization

/// Caches the latest health reading of each backend volume. Readers never wait for the storage.
package final class BackendHealth: Sendable {
    private struct Entry {
        var backend: DiskBackend
        var value: BackendReading
        var time = ContinuousClock.now

        var reading: BackendReading {
            .now - time < .seconds(45) ? value : .failed("The health query does not complete. Check the storage and the kernel log.")
        }
    }

    private let entries = Mutex<[DiskID: Entry]>([:])

    package init() {}

    /// A volume is missing until its first query has completed.
    package var readings: [DiskID: BackendReading] { entries.withLock { $0 }.mapValues(\.reading) }
    package var conditions: [DiskID: BackendCondition] { entries.withLock { $0 }.mapValues { $0.reading.condition(of: $0.backend) } }

    package func record(_ reading: BackendReading, of disk: DiskID, on backend: DiskBackend) {
        entries.withLock { $0[disk] = Entry(backend: backend, value: reading) }
    }

    /// Discards the readings of volumes that were removed or reconfigured.
    package func retain(_ backends: [DiskID: DiskBackend]) {
        entries.withLock { entries in entries = entries.filter { backends[$0.key] == $0.value.backend } }
    }
}
