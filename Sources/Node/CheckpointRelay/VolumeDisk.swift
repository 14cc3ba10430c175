import Checkpoints
import NBD
import Synchronization

/// One disk on the volume, with a handle for each concurrent request.
final class VolumeDisk: Sendable {
    /// What QEMU sees.
    let export: NBDExport
    private let location: CheckpointDisk.Location
    private let idleHandles: Mutex<[any DiskHandle]>

    init(_ disk: CheckpointDisk) throws(DiskFailure) {
        let handle = try Self.open(disk.location)
        export = NBDExport(name: disk.name, byteCount: handle.byteCount, blockByteCount: handle.blockByteCount)
        location = disk.location
        idleHandles = Mutex([handle])
    }

    /// Runs a request once. After a failure, the next request opens the disk again.
    func withHandle(_ request: (any DiskHandle) throws(DiskFailure) -> Void) throws(DiskFailure) {
        let idle = idleHandles.withLock { $0.popLast() }
        let handle = if let idle { idle } else { try Self.open(location) }
        do throws(DiskFailure) { try request(handle) } catch {
            idleHandles.withLock { $0.removeAll() }
            throw error
        }
        idleHandles.withLock { $0.append(handle) }
    }

    private static func open(_ location: CheckpointDisk.Location) throws(DiskFailure) -> any DiskHandle {
        switch location {
        case .nbd(let socket, let export): return try ExportHandle(socket: socket, export: export)
        case .file(let path): return try DirectHandle(path: path)
        }
    }
}
