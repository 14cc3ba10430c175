import ClusterModel
import Foundation

/// Finds local disks among the block devices of the host.
struct HostDevices {
    var system = "/sys"
    var devices = "/dev"

    /// Opens the disk with this ID. If a device was renamed, it searches the other devices for the label.
    ///
    /// For a volume directory, it opens the volume file.
    func open(_ path: String, id: DiskID) throws(EmulatedDiskError) -> (file: LocalFile, label: LocalDiskLabel) {
        let isDirectory = VolumeDirectory.isDirectory(path)
        var found = isDirectory ? path + "/" + VolumeDirectory.volumeName : path
        if isDevicePath(path), !hasLabel(path, id) {
            let matches = candidates.filter { hasLabel($0, id) }
            guard matches.count <= 1 else {
                throw EmulatedDiskError("\(matches.joined(separator: " and ")) contain the same disk \(id). Disconnect the copy.")
            }
            found = matches.first ?? path
        }
        let remedy = "If the volume was moved, attach it with `apus disk add local NEW-PATH --label LABEL`."
        let file: LocalFile
        do { file = try LocalFile(found, flags: O_RDWR) } catch {
            throw error.code == ENOENT ? EmulatedDiskError("\(error) \(remedy)", code: ENOENT) : error
        }
        guard let label = try file.label(), label.id == id, label.isInDirectory == isDirectory else {
            throw EmulatedDiskError(
                "\(path) does not contain the disk \(id). Connect the original disk, or restore the original file. \(remedy)")
        }
        return (file, label)
    }

    func isDevicePath(_ path: String) -> Bool { path.hasPrefix(devices + "/") && !path.hasPrefix(devices + "/shm/") }

    /// A name that does not depend on the order in which the kernel detects devices, if there is one.
    func stablePath(of path: String) -> String {
        func resolved(_ path: String) -> String { URL(fileURLWithPath: path).resolvingSymlinksInPath().path }
        guard resolved(path) == path else { return path }
        let directory = devices + "/disk/by-id/"
        return Self.entries(directory).map { directory + $0 }.first { resolved($0) == path } ?? path
    }

    /// An unreadable device, such as a drive without a medium, is not a match.
    private func hasLabel(_ path: String, _ id: DiskID) -> Bool { (try? LocalFile(path, flags: O_RDONLY | O_NONBLOCK).label())?.id == id }

    /// Excludes VM disks, on which a guest can forge a label, and the members of RAID and multipath devices, which repeat it.
    private var candidates: [String] {
        let directory = system + "/class/block/"
        func isVMDisk(_ name: String) -> Bool { Self.text(directory + name + "/dm/uuid")?.contains("APUS-") == true }
        return Self.entries(directory).filter { !isVMDisk($0) && Self.entries(directory + $0 + "/holders").allSatisfy(isVMDisk) }
            .map { devices + "/" + $0 }
    }

    static func partitions(in deviceDirectory: String) -> [String] {
        entries(deviceDirectory).filter { text("\(deviceDirectory)/\($0)/partition") != nil }
    }

    /// Whether a device zeroes blocks without a data transfer. A partition uses the queue of its disk.
    static func offloadsZeroing(_ deviceDirectory: String) -> Bool {
        ["/queue", "/../queue"].contains { (text(deviceDirectory + $0 + "/write_zeroes_max_bytes") ?? "0") != "0" }
    }

    static func text(_ path: String) -> String? {
        FileManager.default.contents(atPath: path).map {
            String(decoding: $0, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
        }
    }

    private static func entries(_ directory: String) -> [String] {
        ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []).sorted()
    }
}
