import CLocalDisk
import ClusterModel
import Foundation

/// A local disk as a block device for device-mapper: the device itself, or a loop device on the file.
///
/// The data starts at ``LocalDiskStore/dataOffset``. The kernel detaches a loop device when this object and all mappings are gone.
public final class LocalBlockDevice: Sendable {
    /// The kernel's name, such as `/dev/sdb` or `/dev/loop3`.
    public let path: String
    /// Keeps the kernel from giving the name to another disk.
    private let device: LocalFile
    private let isLoop: Bool

    /// Opens a disk. It fails for a file if the host has no loop devices with direct I/O.
    public static func open(path: String, id: DiskID) async throws -> LocalBlockDevice {
        try await runBlocking(on: path, within: .seconds(10)) { try LocalBlockDevice(path: path, id: id) }
    }

    private init(path: String, id: DiskID) throws {
        let (file, label) = try HostDevices().open(path, id: id)
        isLoop = !file.isDevice
        device = file.isDevice ? file : try Self.attachLoop(to: file, blockByteCount: label.blockByteCount)
        self.path = URL(fileURLWithPath: device.path).resolvingSymlinksInPath().path
    }

    /// False after the device was disconnected.
    public var isPresent: Bool { device.deviceDirectory.map { access($0, F_OK) == 0 } ?? false }

    /// Makes the new space of a grown file available.
    public func refreshSize() async throws {
        guard isLoop else { return }
        try await runBlocking(on: path, within: .seconds(10)) { [self] in
            guard clocal_resize_loop(device.descriptor) == 0 else { throw EmulatedDiskError(cannot: "resize \(path)") }
        }
    }

    /// Disables discards on a device-mapper device above a file, because they would deallocate parts of the file.
    ///
    /// The loop device cannot carry this limit: the kernel would keep it for the next program that gets the device.
    /// - Parameter mapping: The path of the device. Call this method again after each change of its table.
    public func protectPreallocation(from mapping: String) throws(EmulatedDiskError) {
        guard isLoop else { return }
        guard let directory = try LocalFile(mapping, flags: O_RDONLY).deviceDirectory else {
            throw EmulatedDiskError("\(mapping) is not a block device.")
        }
        try LocalFile(directory + "/queue/discard_max_bytes", flags: O_WRONLY).write(at: 0, Array("0".utf8), isDurable: false)
    }

    private static func attachLoop(to file: LocalFile, blockByteCount: Int) throws -> LocalFile {
        defer { file.close() }
        let unsupported = EmulatedDiskError("The file system of \(file.path) does not support direct I/O.")
        guard file.enableDirectIO(blockByteCount: blockByteCount) else { throw unsupported }
        var (loop, number): (Int32, Int32) = (-1, 0)
        // Another process can take the free device first.
        for _ in 0..<8 {
            loop = clocal_attach_loop(file.descriptor, UInt32(blockByteCount), &number)
            if loop >= 0 || errno != EBUSY { break }
        }
        guard loop >= 0 else { throw EmulatedDiskError(cannot: "attach a loop device to \(file.path)") }
        defer { close(loop) }
        guard HostDevices.text("/sys/block/loop\(number)/loop/dio") == "1" else { throw unsupported }
        return try LocalFile("/dev/loop\(number)", flags: O_RDWR)
    }
}
