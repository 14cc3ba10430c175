import ClusterModel
import DataPath

extension StorageAccess {
    /// Waits up to 10 seconds until this node has registered with the volumes.
    ///
    /// After a new login to the SAN, the array rejects writes until this node has registered again. The data path holds back only the
    /// writes of guests. After the timeout, the operation continues, so that it reports the array's own error.
    ///
    /// - Parameter volumes: nil waits for any volume. The data path admits all volumes of a new session in one step.
    package func waitForWriteAccess(to volumes: Set<DiskID>? = nil) async throws {
        let end = ContinuousClock.now + .seconds(10)
        while ContinuousClock.now < end, let session = try await servedLink()?.session {
            let served = session.status.disks.filter { $0.state == .served }.map(\.disk)
            if volumes?.isSubset(of: served) ?? !served.isEmpty { return }
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}
