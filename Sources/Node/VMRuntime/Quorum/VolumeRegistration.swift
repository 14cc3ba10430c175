import ClusterModel
import Foundation
import NodeStorage

/// This node's write access to the volumes. ``VolumeAccess`` documents the methods.
protocol VolumeRegistration: Sendable {
    func register(
        exceptFor ownSessions: @escaping @Sendable () async -> Set<DiskID>, after clearing: @escaping @Sendable () async throws -> Set<UUID>
    ) async throws
    func serve(after clearing: @escaping @Sendable () async throws -> Set<UUID>) async throws
}

extension VolumeAccess: VolumeRegistration {}
