import CBlockDevice
import Glibc
import Synchronization

/// Block devices that stay open while they are used: udev looks at a device anew whenever one that could be written is closed, and has multipath and
/// others look, too (udev(7), `OPTIONS+="watch"`).
final class OpenDevices: Sendable {
    private struct Entry {
        var descriptor: Int32
        var users = 0
        var isReleased = false
        var lastUse = ContinuousClock.now
    }
    /// By ``KernelDisk/name`` and device: another disk may get the device's name.
    private let entries = Mutex<[String: Entry]>([:])
    /// The path of each disk that answered last, by ``KernelDisk/name``: one that is dead keeps whoever asks it waiting.
    private let answering = Mutex<[String: String]>([:])
    /// The paths through which each disk has this host's key, by ``KernelDisk/name``.
    private let registered = Mutex<[String: Set<String>]>([:])
    /// A device that is open cannot be removed from the host.
    private static let patience = Duration.seconds(3_600)

    /// - Returns: What `body` makes of the descriptor, or of `-errno`.
    func use<Result>(_ disk: KernelDisk, isReadOnly: Bool, _ body: (Int32) -> Result) -> Result {
        let key = disk.name + " " + disk.device
        // udev ignores readers. Listing the disks must not keep a removed volume open.
        if isReadOnly, entries.withLock({ $0[key] == nil }) {
            let descriptor = cblock_open_read_only(disk.device)
            defer { if descriptor >= 0 { close(descriptor) } }
            return body(descriptor)
        }
        let descriptor = entries.withLock { entries in
            if entries[key] == nil {
                let descriptor = cblock_open(disk.device)
                guard descriptor >= 0 else { return descriptor }
                entries[key] = Entry(descriptor: descriptor)
            }
            entries[key]?.users += 1
            return entries[key]?.descriptor ?? -EBADF
        }
        defer { if descriptor >= 0 { letGo(key) } }
        return body(descriptor)
    }

    /// Closes the device of a disk, now or when its last request ends.
    func release(_ disk: KernelDisk) {
        entries.withLock { $0[disk.name + " " + disk.device]?.isReleased = true }
        closeIdleDevices()
    }

    /// The one to be asked first comes first.
    func paths(of disk: KernelDisk) -> [String] {
        let first = answering.withLock { $0[disk.name] }
        return disk.paths.filter { $0 == first } + disk.paths.filter { $0 != first }
    }
    func noteAnswer(of path: String, of disk: KernelDisk) { answering.withLock { $0[disk.name] = path } }

    /// - Parameter paths: Those of the disk's that took its key. The others are without.
    func noteRegistration(of disk: KernelDisk, through paths: Set<String>) {
        registered.withLock { $0[disk.name] = ($0[disk.name] ?? []).subtracting(disk.paths).union(paths) }
    }
    /// A path that goes and comes back under its old name is without a key, too, so somebody has to look while it is gone.
    func unregisteredPaths(of disk: KernelDisk) -> Set<String> {
        registered.withLock { registered in
            registered[disk.name]?.formIntersection(disk.paths)
            return Set(disk.paths).subtracting(registered[disk.name] ?? [])
        }
    }

    private func letGo(_ key: String) {
        entries.withLock { entries in
            entries[key]?.users -= 1
            entries[key]?.lastUse = .now
        }
        closeIdleDevices()
    }

    private func closeIdleDevices() {
        let idle = entries.withLock { entries -> [Int32] in
            let now = ContinuousClock.now
            let old = entries.filter { $0.value.users == 0 && ($0.value.isReleased || now - $0.value.lastUse > Self.patience) }
            for key in old.keys { entries[key] = nil }
            return old.values.map(\.descriptor)
        }
        for descriptor in idle { close(descriptor) }
    }

    deinit { for entry in entries.withLock({ $0 }).values { close(entry.descriptor) } }
}
