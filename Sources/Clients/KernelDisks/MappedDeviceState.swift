import ClusterModel

/// A device of device-mapper as it is now, whoever made it, and whether or not somebody is to use it any more.
///
/// The kernel keeps what a process has written: multipath holds requests back while a disk has no path, and sends them when one returns. A process
/// that was killed stays until all it had asked for is answered, and a device stays until whoever had it open is gone. So as long as the device is
/// there something of it may still reach the disk, and once it is gone nothing can.
public struct MappedDeviceState: Hashable, Sendable, CustomStringConvertible {
    /// As device-mapper calls it.
    public var name: String
    /// What it stands on, as ``KernelDisk/device``.
    public var disks: Set<String>
    /// Requests without an answer.
    public var requestCount: Int
    /// Whether what is asked of it waits: see ``MappedDevice/suspend(_:)``.
    public var isSuspended = false

    public var description: String {
        requestCount > 0 ? "\(name) has \(counted(requestCount, "pending request"))" : "\(name) is still open"
    }

    /// - Parameter system: As of ``KernelDisk/all(in:)``.
    public static func all(beginningWith prefix: String, in system: String = "/sys") -> [MappedDeviceState] {
        let blocks = Folder(system + "/block")
        return blocks.entries.filter { $0.hasPrefix("dm-") }.compactMap { device in
            guard let name = blocks.text(device + "/dm/name"), name.hasPrefix(prefix) else { return nil }
            // Reads and writes (Documentation/block/stat.rst of the kernel).
            let requests = blocks.text(device + "/inflight")?.split(whereSeparator: \.isWhitespace).compactMap { Int($0) } ?? []
            return MappedDeviceState(
                name: name, disks: Set(blocks.paths(of: device).map { "/dev/" + $0 }),
                requestCount: requests.reduce(0, +), isSuspended: blocks.text(device + "/dm/suspended") == "1")
        }.sorted { $0.name < $1.name }
    }
}
