import ClusterAPI
import ClusterModel
import Executors
import Foundation
import ISCSI
import KernelDisks
import Logging
import NodeContext
import SCSI
import SharedDisks

/// This node's access to the disks. It routes each request to the data path of its disk: the SAN's, or that of a backend disk.
package actor StorageAccess {
    nonisolated let configuration: SANConfiguration?
    /// The data path of the SAN.
    package nonisolated let dataPath: any DiskPath
    nonisolated let san: PathConnection
    nonisolated let backends: BackendPaths
    /// Blocks writes to the disks of other clusters.
    nonisolated let volumeGuard: VolumeGuard
    /// Protects the extents that this service has open.
    package nonisolated let leases: ExtentLeases
    /// Provides the encryption keys; nil until ``attach(to:)``.
    private(set) var registry: (any MachineRegistry)?
    /// The images that this node is removing as the coordinator.
    var imageRemovals: Set<ImageName> = []
    /// The volumes on which this node is discarding freed space.
    var activeDiscards: Set<DiskID> = []
    let discardEnds = Broadcast()
    /// The number of allocations in progress on each volume. They interrupt its discards.
    var allocationCounts: [DiskID: Int] = [:]
    private let node: NodeName
    let logger: Logger
    /// Two disks must not get one label.
    private let initialization = SerialGate()

    /// Whether the host's kernel has the SAN's disks, so that there is one session to them for all that is done here.
    package nonisolated var usesKernelDisks: Bool { dataPath is KernelDiskPath }

    package init(
        configuration: SANConfiguration?, node: NodeName, dataPath: any DiskPath, backends: BackendPaths, volumeGuard: VolumeGuard,
        logger: Logger
    ) {
        self.configuration = configuration
        self.dataPath = dataPath
        self.backends = backends
        self.volumeGuard = volumeGuard
        self.node = node
        self.logger = logger
        leases = ExtentLeases(node: node, logger: logger)
        san = PathConnection(.san, name: "the SAN", volumeGuard: volumeGuard, logger: logger) { try await dataPath.connect() }
    }

    /// Connects to the replicated configuration. Call it before any extent is opened.
    package func attach(to registry: any MachineRegistry) async {
        self.registry = registry
        await leases.attach(to: registry)
    }

    // MARK: Sessions

    /// Keeps a session open on each data path, until it is canceled.
    package func keepConnected() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.san.keepConnected() }
            group.addTask { await self.backends.run() }
        }
    }

    package func close() async { for connection in connections.values { await connection.close() } }

    /// The target with this node's credentials.
    static func target(of configuration: SANConfiguration?, node: NodeName) throws -> ISCSITarget {
        guard let configuration else {
            throw APIError(.refused, "\(node) has no SAN configured. Add san: to its node.yaml.", node: node)
        }
        var credentials: ISCSITarget.Credentials?
        if let user = configuration.user, let file = configuration.secretFile {
            let secret = try TextFile.text(of: Data(contentsOf: URL(filePath: file))).trimmingCharacters(in: .whitespacesAndNewlines)
            credentials = .init(user: user, secret: secret)
        }
        return ISCSITarget(
            portal: configuration.portal, name: configuration.target, initiator: configuration.initiator, credentials: credentials)
    }

    /// A SAN session for one purpose alone: what happens to it, and is registered through it, nobody else notices. Where the host's kernel has the disks
    /// there is only the host's own.
    package func session(
        as identity: ISCSISessionIdentity = ISCSISessionIdentity(), silenceLimit: Duration = .seconds(5), within limit: Duration
    ) async throws -> any SANSession {
        if let kernel = dataPath as? KernelDiskPath { return kernel.session }
        return try await ISCSISession.open(
            Self.target(of: configuration, node: node), identity: identity, silenceLimit: silenceLimit, within: limit)
    }

    /// The host's devices for a disk of the SAN, by its number here; nil where this node has sessions of its own.
    package nonisolated func kernelDisk(_ lun: Int) -> KernelDisk? {
        LogicalUnitNumber(lun).flatMap { (dataPath as? KernelDiskPath)?.session.disk($0) }
    }

    package var name: NodeName { node }

    /// A volume of this cluster. The data on any other volume is not this cluster's, so it is not read either.
    func volume(_ disk: DiskID) async throws -> ClusterSharedVolume {
        let volume = try await volumeOfAnyCluster(disk)
        try await requireWritable(disk)
        return volume
    }

    func volumeOfAnyCluster(_ disk: DiskID) async throws -> ClusterSharedVolume {
        let connection = await connection(of: disk)
        if let volume = try await connection.connected().volumes[disk] { return volume }
        let link = try await connection.surveyAgain()
        if let volume = link.volumes[disk] { return volume }
        if link.inventory.hasSlowDisks { throw noAccess(to: "the volume on disk \(disk)", seenThrough: [link]) }
        throw APIError(.notFound, "\(node) finds no volume on disk \(disk). See: apus disk list", node: node)
    }

    /// The error for a volume that exists, but is missing from these surveys.
    func noAccess(to subject: String, seenThrough links: [PathConnection.Link]) -> APIError {
        let cause = links.flatMap(\.inventory.problems).first.map { " " + $0 } ?? ""
        return APIError(.unreachable, "\(node) cannot access \(subject).\(cause) See: apus cluster status", node: node)
    }

    // MARK: Disks

    /// The disks of all data paths. A stalled path contributes its last known state, and a path without a session is left out.
    package func inventory() async throws -> [SharedDiskStatus] {
        try await surveyAllPaths().flatMap { link, isStalled in
            link.inventory.statuses.map { status in
                var status = status
                if isStalled { status.ageSeconds = Int((ContinuousClock.now - link.surveyedAt).components.seconds) }
                return status
            }
        }
    }

    /// The disks of the SAN. It fails if the SAN is unreachable.
    package func sanInventory() async throws -> [SharedDiskStatus] { try await san.surveyAgain().inventory.statuses }

    /// The disks of the paths that have a session. It does not wait for storage that is unresponsive.
    package func visibleDisks() async -> [DiskID] {
        await backends.addMissing()
        return await connections.mapAtOnce { await $0.visibleDisks() }.sorted { $0.key < $1.key }.flatMap(\.value)
    }

    func initialize(_ id: DiskID, label: String, owner: VolumeOwner, force: Bool) async throws -> SharedDiskStatus {
        let gate = await connection(of: id).gate(of: id)
        return try await initialization.run { () async throws in
            try await gate.run { () async throws in
                try await self.initializeAlone(id, label: label, owner: owner, force: force)
            }
        }
    }

    private func initializeAlone(_ id: DiskID, label: String, owner: VolumeOwner, force: Bool) async throws -> SharedDiskStatus {
        let disk = try await rescan(id)
        let state = await registry?.state
        for connection in connections.values {
            for other in await connection.current?.inventory.statuses ?? [] where other.content.volume == label && other.id != id {
                guard await isOwnVolume(other, in: state) else { continue }
                throw APIError(.refused, "Another volume already has the label \(label). Choose another label.", node: node)
            }
        }
        var previous: VolumeOwner?
        if try await ClusterSharedVolume.inspect(disk) == .empty || force {
            previous = try await requireNoOtherCluster(on: disk, besides: owner.id)
            if previous != nil, let cluster = owner.id { try await fenceOtherClusters(from: disk, for: cluster) }
        }
        _ = try await ClusterSharedVolume.initialize(
            disk, label: label, cluster: owner.name, clusterID: owner.id, replacing: previous, force: force)
        guard let status = try await findStatus(of: id) else {
            throw APIError(.failed, "\(id) was initialized but is no longer visible.", node: node)
        }
        return status
    }

    /// The session to the SAN as SCSI sees it.
    package func transport() async throws -> any SCSITransport { try await san.connected().session }

    /// Surveys the path of a disk, and returns the disk; nil if it is not there.
    package func findDisk(_ id: DiskID) async throws -> SharedDisk? { try await connection(of: id).surveyAgain().inventory.disk(id) }

    /// Like ``findDisk(_:)``, for the status of the disk.
    package func findStatus(of id: DiskID) async throws -> SharedDiskStatus? {
        try await connection(of: id).surveyAgain().inventory.statuses.first { $0.id == id }
    }

    /// The disk itself, for whoever makes it a witness.
    package func disk(_ id: DiskID) async throws -> SharedDisk {
        guard let disk = try await findDisk(id) else {
            throw APIError(.notFound, "\(node) sees no shared disk \(id). See: apus disk list", node: node)
        }
        return disk
    }

    /// As ``disk(_:)``, without looking again at every disk when this one was found before.
    package func knownDisk(_ id: DiskID) async throws -> SharedDisk {
        if let disk = try await connection(of: id).connected().inventory.disk(id) { return disk }
        return try await disk(id)
    }

    /// The disk on the current session; nil if there is none. It neither logs in nor looks for new disks.
    package func connectedDisk(_ id: DiskID) async -> SharedDisk? {
        await (backends.entries[id]?.connection ?? san).current?.inventory.disk(id)
    }

    // MARK: Ownership

    /// Reads from the disk who may run a machine.
    ///
    /// - Throws: Also when its slot has no record of it.
    package func readOwnership(_ slot: OwnershipSlot, of vm: UUID) async throws -> OwnershipRecord {
        guard let record = try await findOwnership(slot, of: vm) else {
            throw APIError(
                .refused, "Slot \(slot.index) of disk \(slot.disk) has no ownership record of this VM. The VM was deleted.", node: node)
        }
        return record
    }

    /// The same; nil when its slot has no record of it.
    package func findOwnership(_ slot: OwnershipSlot, of vm: UUID) async throws -> OwnershipRecord? {
        let record: OwnershipRecord?
        do { record = try await volume(slot.disk).readOwnership(slot) } catch VolumeError.disk(let error) {
            guard await connection(of: slot.disk).current == nil else { throw VolumeError.disk(error) }
            logger.info("the storage session failed while reading an ownership record, retrying", metadata: ["error": "\(error)"])
            record = try await volume(slot.disk).readOwnership(slot)
        }
        return record?.vmID == vm ? record : nil
    }

    /// The record that the configuration gives, into a slot that has none of this machine.
    ///
    /// - Returns: Nil when it is written; else the epoch that it has to exceed.
    func restoreOwnership(_ record: OwnershipRecord, in slot: OwnershipSlot) async throws -> UInt64? {
        try await volume(slot.disk).restore(record, in: slot)
    }

    func writeOwnership(_ record: OwnershipRecord, in slot: OwnershipSlot) async -> OwnershipWrite {
        do {
            try await volume(slot.disk).writeOwnership(slot, record)
            return .written
        } catch let error as OwnershipWriteError {
            switch error {
            case .notWritten(let reason): return .notWritten(reason)
            case .unknown(let reason): return .unknown(reason)
            }
        } catch {
            // The volume could not be reached, so nothing was sent.
            return .notWritten("\(error)")
        }
    }
}
