import ClusterAPI
import ClusterModel
import DataPath
import Executors
import SharedDisks

/// Maps disks to data paths, and combines the state of all paths.
extension StorageAccess {
    /// A session that also serves VMs, with its disks.
    package typealias ServedLink = (session: any ServingSession, inventory: SharedDiskInventory)

    /// The backend of a disk that this node opens; nil for a disk on the SAN.
    package nonisolated func backend(of disk: DiskID) -> DiskBackend? { backends.entries[disk]?.backend }

    /// Identifies the data path of a disk. An unknown disk is expected on the SAN.
    package nonisolated func pathID(of disk: DiskID) -> DataPathID { backend(of: disk) == nil ? .san : .backend(disk) }

    /// The data path of a disk.
    package nonisolated func path(of disk: DiskID) -> any DiskPath { backends.entries[disk]?.path ?? dataPath }

    /// Whether a disk is a SAN disk that the host's kernel provides.
    package nonisolated func usesKernelDisks(for disk: DiskID) -> Bool { usesKernelDisks && backend(of: disk) == nil }

    nonisolated var paths: [DataPathID: any DiskPath] {
        backends.entries.reduce(into: [.san: dataPath]) { $0[.backend($1.key)] = $1.value.path }
    }

    nonisolated var connections: [DataPathID: PathConnection] {
        backends.entries.reduce(into: [.san: san]) { $0[.backend($1.key)] = $1.value.connection }
    }

    /// The connection for a disk, also if the disk was just added to the configuration.
    func connection(of disk: DiskID) async -> PathConnection {
        if backend(of: disk) == nil, await connectedDisk(disk) == nil { await backends.addMissing() }
        return backends.entries[disk]?.connection ?? san
    }

    /// The paths of some disks, also of those that were just added to the configuration.
    func pathIDs(of disks: [DiskID]) async -> Set<DataPathID> {
        await backends.addMissing()
        return Set(disks.map(pathID))
    }

    // MARK: Status

    /// The disks and exports of all paths, with the session and the problem of the SAN; nil until a path has reported.
    package nonisolated var status: DataPathStatus? {
        backends.entries.sorted { $0.key < $1.key }.compactMap(\.value.path.status).reduce(dataPath.status) { merged, next in
            var merged = merged ?? DataPathStatus()
            merged.disks += next.disks
            merged.exports = (merged.exports ?? []) + (next.exports ?? [])
            return merged
        }
    }

    /// Whether this node was fenced from all disks that its VMs use, on all paths. The VMs may then run on other nodes.
    package nonisolated var isNodeFenced: Bool { status?.isNodeFenced ?? false }

    /// Calls the listener when ``isNodeFenced`` may have changed. The listener must not block.
    package nonisolated func onFenceChange(_ listener: @escaping @Sendable () -> Void) {
        dataPath.tell(listener)
        backends.onFenceChange(listener)
    }

    // MARK: Sessions

    /// The session that serves a disk; nil if its path was removed.
    package func servedLink(of disk: DiskID) async throws -> ServedLink? { try await servedLink(on: connection(of: disk).id) }

    /// The session of a path; nil if the path was removed.
    func servedLink(on path: DataPathID) async throws -> ServedLink? {
        guard let link = try await connections[path]?.connected() else { return nil }
        return (link.session as? any ServingSession).map { ($0, link.inventory) }
    }

    /// Surveys all paths concurrently. If no useful path responds in time, it waits for the first one that does.
    ///
    /// - Parameters:
    ///   - wanted: The disks whose current state the caller needs; nil for all.
    ///   - isUseful: Whether a path has what the caller needs. By default, any disk is enough.
    /// - Returns: The paths that have a session, starting with the SAN. A stalled path has the result of its last survey.
    /// - Throws: The failure of a path, if no other path has a disk.
    func surveyAllPaths(
        wanted: Set<DiskID>? = nil, until isUseful: @Sendable (PathConnection.Link) -> Bool = { !$0.inventory.items.isEmpty }
    ) async throws -> [(link: PathConnection.Link, isStalled: Bool)] {
        await backends.addMissing()
        let connections = connections
        let onSAN = wanted?.filter { pathID(of: $0) == .san }
        guard connections.count > 1 else { return [(try await san.surveyAgain(wanted: onSAN), false)] }
        var responsive = await connections.mapAtOnce { await $0.surveyUnlessStalled(wanted: onSAN) }.compactMapValues(\.self)
        if !responsive.values.contains(where: isUseful) {
            let slow = connections.filter { responsive[$0.key] == nil }
            let late = await PathRace.run(on: slow, until: isUseful) { try await $0.surveyAgain() }
            try Task.checkCancellation()
            responsive.merge(late.values) { $1 }
            if let failure = late.failure, responsive.values.allSatisfy(\.inventory.items.isEmpty) { throw failure }
        }
        var result: [(link: PathConnection.Link, isStalled: Bool)] = []
        for (id, connection) in connections.sorted(by: { $0.key < $1.key }) {
            if let link = responsive[id] {
                result.append((link, false))
            } else if let link = await connection.current {
                result.append((link, true))
            }
        }
        return result
    }

    // MARK: Backend disks

    /// Whether a VM on this node has data of a backend disk open.
    package nonisolated func isOpenInVM(_ disk: DiskID) -> Bool { backends.isOpenInVM(disk) }

    /// Applies the configured backend disks now, and waits for the processes of removed disks to exit.
    package func updateBackends() async { await backends.update() }

    /// Waits until this node can read a backend disk that was just added to the configuration.
    ///
    /// - Throws: The last failure, after the timeout.
    @discardableResult
    package func awaitBackend(_ id: DiskID, within timeout: Duration = .seconds(20)) async throws -> SharedDisk {
        try await retry(within: timeout, every: .milliseconds(200)) {
            await updateBackends()
            guard backend(of: id) != nil else {
                throw APIError(.notFound, "\(name) has no data path for the disk \(id). See: journalctl -u apusd", node: name)
            }
            return try await disk(id)
        }
    }
}
