import ClusterModel
import DataPath
import Executors
import KernelDisks
import SCSI
import SharedDisks

/// Opens the volumes of one data path as the node's guests do: through `apus-diskd`, or through the kernel's block devices.
actor HeartbeatDisks {
    /// nil with kernel disks.
    private let dataPath: DataPathFolder?
    private let kernel = KernelTransport()
    private let gate = SerialGate()
    private var session: DataPathSession?
    private var disks: [DiskID: SharedDisk] = [:]

    init(dataPath: DataPathFolder?) { self.dataPath = dataPath }

    /// The disk, on a live session.
    func disk(of volume: HeartbeatAssignment.Volume) async throws -> SharedDisk {
        let transport = try await gate.run { () async throws in try await self.transport() }
        if let disk = disks[volume.disk] { return disk }
        let hint = volume.lun.flatMap { LogicalUnitNumber(address: $0) }
        guard let disk = try await SharedDisk.find(volume.disk, hint: hint, on: transport, within: DiskPatience.question) else {
            throw HeartbeatError("this node cannot find the disk")
        }
        // The session may have been replaced meanwhile.
        if dataPath == nil || (transport as? DataPathSession) === session { disks[volume.disk] = disk }
        return disk
    }

    /// Closes a volume that needs no heartbeat, so that it can be removed from the host.
    func close(_ volume: DiskID) { if let disk = disks.removeValue(forKey: volume), dataPath == nil { kernel.closeDevice(of: disk.lun) } }

    /// Whether guests can use the volume. After a new login `apus-diskd` holds their requests until the node has quorum.
    func servesGuests(on volume: DiskID) -> Bool {
        dataPath == nil || session?.status.disks.contains { $0.disk == volume && $0.state == .served } == true
    }

    private func transport() async throws -> any SCSITransport {
        guard let dataPath else { return kernel }
        if let session, session.loss == nil { return session }
        (session, disks) = (nil, [:])
        let new = try await DataPathSession.open(dataPath, name: "the storage", within: .seconds(1))
        session = new
        return new
    }
}

/// The timeout for heartbeat commands on one volume.
public struct HeartbeatTimeout: Sendable {
    /// A LUN reset can drop a command without an answer. It is repeated well within the lease.
    private static let shortest = Duration.milliseconds(700)
    private let isFixed: Bool
    private var adaptive = shortest

    /// The kernel and the backends lose no commands, and cannot abort them. With a short timeout, abandoned commands would pile up.
    public init(usesKernelDisks: Bool, isBackend: Bool = false) { isFixed = usesKernelDisks || isBackend }

    /// The timeout for the next command.
    public var current: Duration { isFixed ? DiskPatience.change : adaptive }

    /// Grows the timeout while the array is slow, so that commands do not pile up there.
    public mutating func noteRound(took duration: Duration) { adaptive = min(max(duration * 2, Self.shortest), DiskPatience.question) }
}

/// Why a heartbeat was not written.
struct HeartbeatError: Error, CustomStringConvertible {
    var description: String
    init(_ description: String) { self.description = description }
}
