import ClusterModel
import DataPath
import Executors

extension StorageAccess {
    /// Waits up to 10 seconds until this node has registered with the volumes.
    ///
    /// In a new session, the storage rejects writes until this node has registered again. The data path holds back only the
    /// writes of guests. After the timeout, the operation continues, so that it reports the storage's own error.
    package func waitForWriteAccess(to volumes: Set<DiskID>) async throws {
        try await waitForAdmission(on: pathIDs(of: Array(volumes))) { path, served in
            volumes.filter { pathID(of: $0) == path }.isSubset(of: served)
        }
    }

    /// Like ``waitForWriteAccess(to:)``, for any volume on each of the paths. A path admits all volumes of a new session in one step.
    func waitForWriteAccess(onPathsOf volumes: [DiskID]) async throws {
        try await waitForAdmission(on: pathIDs(of: volumes)) { _, served in !served.isEmpty }
    }

    private func waitForAdmission(on paths: Set<DataPathID>, until isAdmitted: (DataPathID, [DiskID]) -> Bool) async throws {
        let end = ContinuousClock.now + .seconds(10)
        for path in paths {
            let isDone = try await poll(within: end - .now, every: .milliseconds(50)) { () -> Bool in
                guard let session = try await servedLink(on: path)?.session else { return true }
                return isAdmitted(path, session.status.disks.filter { $0.state == .served }.map(\.disk))
            }
            guard isDone else { return try Task.checkCancellation() }
        }
    }
}
