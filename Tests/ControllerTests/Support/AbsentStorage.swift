import ClusterAPI
import ClusterModel
import DataPath
import Foundation
import Membership
import NodeContext
import NodeHost
import NodeIdentity
import NodeStorage
import QEMU
import SCSI
import SharedDisks

extension StorageAccess {
    /// The storage of a node that sees no disk.
    static func absent(on configuration: NodeSettings, host: HostCapabilities) throws -> StorageAccess {
        let (node, directories) = (configuration.node, configuration.directories)
        let context = ClusterContext.absent(on: configuration)
        let volumeGuard = VolumeGuard.following(context)
        let backends = try BackendPaths(
            node: node, runtime: directories.runtime, context: context, host: host, volumeGuard: volumeGuard, logger: silentLogger)
        return StorageAccess(
            configuration: nil, node: node, dataPath: AbsentPath(), backends: backends, volumeGuard: volumeGuard, logger: silentLogger)
    }
}

extension ClusterContext {
    /// The context of a node whose cluster engine does not run.
    static func absent(on configuration: NodeSettings) -> ClusterContext {
        ClusterContext(
            settings: NodeSettings(node: configuration.node, addresses: LocalAddresses(cluster: "", migration: ""), san: nil),
            folder: ClusterFolder(state: configuration.directories.state), shown: NoListener(), logger: silentLogger)
    }
}

private struct NoListener: ShownIdentity {
    func showFree(_ identity: FreeNodeIdentity) {}
    func showMember(folder: String, isRenewal: Bool) {}
}

private struct AbsentPath: DiskPath {
    private var absence: APIError { APIError(.refused, "This node has no SAN.") }

    var status: DataPathStatus? { nil }
    func connect() throws -> any ServingSession { throw absence }
    func tell(_ listener: @escaping @Sendable () -> Void) {}
    func open(_ exports: [String: DataPathExport], of machine: UUID, for user: UInt32) throws -> [String: DiskAttachment] { throw absence }
    func close(_ machine: UUID) {}
    func endCopies(of machine: UUID) {}
    func awaitSilence(besides: Set<UUID>, at: [LogicalUnitNumber], within: Duration) -> [LogicalUnitNumber: String] { [:] }
}
