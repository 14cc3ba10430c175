import ClusterModel
import Foundation
import Synchronization

/// A backend on a local file, directory or block device. It has no reservations, because only one node can access the disk.
public final class LocalBackend: BlockBackend {
    public let properties: BlockProperties
    let file: LocalFile
    /// Set without direct I/O. After a failed writeback, the page cache would drop data that the guest cannot send again.
    private let writesThrough: Bool
    /// ``file``, or all files of a volume directory.
    private let data: any LocalData
    private let workers = WorkerPool()
    private let removal = Mutex<String?>(nil)

    /// Opens a disk that ``LocalDiskStore`` has created. It blocks.
    ///
    /// - Parameter isExclusive: Takes the lock that excludes a second `apus-diskd`. Validation opens the disk without it.
    public init(path: String, id: DiskID, isExclusive: Bool = true) throws(EmulatedDiskError) {
        let (file, label) = try HostDevices().open(path, id: id)
        if isExclusive { try file.lock() }
        self.file = file
        writesThrough = !file.enableDirectIO(blockByteCount: label.blockByteCount)
        data = label.isInDirectory ? try DirectoryData(VolumeDirectory(path, id: id), volume: file, usesDirectIO: !writesThrough) : file
        let product = label.isInDirectory ? DiskFiles.product : file.isDevice ? "Local device" : "Local file"
        properties = BlockProperties(
            id: id, product: product, byteCount: try file.dataByteCount(),
            blockByteCount: label.blockByteCount, isThin: file.deviceDirectory.map(HostDevices.offloadsZeroing) ?? true,
            hasWriteCache: true, supportsReservations: false)
    }
    deinit { workers.stop() }

    public var loss: String? { removal.withLock { $0 } }

    public func close() { data.close() }

    public func submit(_ operation: BackendOperation, completion: @escaping @Sendable (BlockResult) -> Void) {
        workers.run { [self] in completion(perform(operation)) }
    }

    /// Without direct I/O, AIO is synchronous. On a block device, `RWF_NOWAIT` also applies to the drivers, which differ in their support.
    /// A queue accesses only ``file``, which lacks the disk files of a directory.
    public func makeQueue(signaling event: Int32) -> AIOQueue? {
        writesThrough || file.isDevice || data is DirectoryData ? nil : AIOQueue(self, signaling: event)
    }

    private func perform(_ operation: BackendOperation) -> BlockResult {
        let start = LocalDiskStore.dataOffset
        do throws(EmulatedDiskError) {
            switch operation {
            case .read(let offset, let memory): try data.read(at: start + offset, into: memory)
            case .write(let offset, let memory, let isDurable):
                try data.write(at: start + offset, from: memory, isDurable: isDurable || writesThrough)
            case .flush: try data.flush()
            case .zero(let offset, let count, _): try data.zero(at: start + offset, count: count, writesThrough: writesThrough)
            case .refreshSize:
                let size = try file.dataByteCount()
                guard size > 0 else { throw EmulatedDiskError("\(file.path) was truncated. Restore its VMs from a backup.") }
                return .size(size)
            case .barrier: break
            case .readKeys, .readReservation, .reserve: return .unsupported
            }
            return .success
        } catch { return result(of: error) }
    }

    func result(of error: EmulatedDiskError) -> BlockResult {
        if let directory = file.deviceDirectory, access(directory, F_OK) != 0 {
            // The next session finds the device again by its label.
            removal.withLock { $0 = "\(file.path) was disconnected" }
            return .failure("\(file.path) was disconnected. Connect the disk again.")
        }
        return error.code == ENOSPC || error.code == EDQUOT ? .noSpace : .failure(error.description)
    }
}
