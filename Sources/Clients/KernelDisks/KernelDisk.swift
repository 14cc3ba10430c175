import Foundation

/// A shared disk that the kernel of this host has block devices for.
public struct KernelDisk: Hashable, Sendable {
    /// For its bytes: `/dev/dm-3` where multipath joins its paths, else the only path itself.
    public var device: String
    /// Its ways to the array: `/dev/sdb`; none while multipath has lost them all. The paths of an NVMe disk are one, `/dev/nvme0n1`: its
    /// driver joins them.
    public var paths: [String]
    /// What multipath calls it; nil with one path.
    public var map: String?
    /// The same as long as the disk is there, however its devices are called, and before multipath has joined them.
    public var name: String
    /// As the array numbers it.
    public var lun: Int

    public var speaksNVMe: Bool { paths.contains { $0.hasPrefix("/dev/nvme") } }

    /// Every disk that comes from an array: by iSCSI, Fibre Channel or NVMe over a fabric, or joined by multipath, whatever is below it. The host's
    /// own disks are none.
    ///
    /// - Parameter system: Where the kernel shows its devices (sysfs(5)).
    public static func all(in system: String = "/sys") -> [KernelDisk] {
        let blocks = Folder(system + "/block")
        let names = blocks.entries
        var joined: Set<String> = []
        var disks: [KernelDisk] = []
        for name in names where blocks.isMultipath(name) {
            let paths = blocks.paths(of: name)
            guard let first = paths.first else { continue }
            joined.formUnion(paths)
            disks.append(
                KernelDisk(
                    device: "/dev/" + name, paths: paths.map { "/dev/" + $0 }, map: blocks.text(name + "/dm/name"),
                    name: paths.lazy.compactMap(blocks.identity).first ?? blocks.text(name + "/dm/uuid") ?? name,
                    lun: blocks.number(ofSpace: first) ?? blocks.address(of: first).lun))
        }
        // A path that multipath is about to add is no second disk.
        let mapped = Set(disks.map(\.name))
        joined.formUnion(names.filter { blocks.identity(of: $0).map(mapped.contains) == true })
        for name in names where name.hasPrefix("sd") && !joined.contains(name) {
            let address = blocks.address(of: name)
            guard address.isOfArray else { continue }
            disks.append(
                KernelDisk(
                    device: "/dev/" + name, paths: ["/dev/" + name], map: nil, name: blocks.identity(of: name) ?? name, lun: address.lun))
        }
        // With a `c` it is one of several paths, below the disk that joins them.
        for name in names where name.hasPrefix("nvme") && !name.dropFirst(4).contains("c") && !joined.contains(name) {
            guard blocks.isOfFabric(name), let number = blocks.number(ofSpace: name) else { continue }
            disks.append(
                KernelDisk(device: "/dev/" + name, paths: ["/dev/" + name], map: nil, name: blocks.identity(of: name) ?? name, lun: number))
        }
        return disks.sorted { ($0.lun, $0.name) < ($1.lun, $1.name) }
    }

    /// With the paths that it has now. Multipath adds and removes them at any time, also seconds after a host has started, and the kernel gives the
    /// name of a device that is gone to the next one.
    ///
    /// - Returns: Nil when ``device`` is not the way to this disk any more.
    func current(in system: String) -> KernelDisk? {
        let blocks = Folder(system + "/block")
        let block = String(device.dropFirst("/dev/".count))
        guard let map else {
            let isJoined = Folder(blocks.path + "/\(block)/holders").entries.contains(where: blocks.isMultipath)
            return !isJoined && blocks.identity(of: block) ?? block == name ? self : nil
        }
        guard blocks.text(block + "/dm/name") == map else { return nil }
        var disk = self
        disk.paths = blocks.paths(of: block).map { "/dev/" + $0 }
        return disk
    }
}

/// A folder of sysfs.
struct Folder {
    let path: String
    init(_ path: String) { self.path = path }

    var entries: [String] { (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? [] }
    func text(_ file: String) -> String? {
        FileManager.default.contents(atPath: path + "/" + file).map {
            String(decoding: $0, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
        }
    }

    func isMultipath(_ device: String) -> Bool { device.hasPrefix("dm-") && text(device + "/dm/uuid")?.hasPrefix("mpath-") == true }
    /// The devices below one of device-mapper.
    func paths(of map: String) -> [String] { Folder(path + "/\(map)/slaves").entries.sorted() }
    /// The worldwide name of the disk behind a SCSI or NVMe device. The kernel remembers it, so a dead path keeps nobody waiting.
    func identity(of device: String) -> String? { text(device + "/device/wwid") ?? text(device + "/wwid") }

    /// An NVMe namespace's identifier; nil for other devices.
    func number(ofSpace device: String) -> Int? { text(device + "/nsid").flatMap { Int($0) } }

    /// Whether an NVMe disk is reached over a network. It hangs on its controller, or on the subsystem that joins several.
    func isOfFabric(_ device: String) -> Bool {
        let place = device + "/device"
        let controllers = Folder(path + "/" + place).entries.filter { $0.hasPrefix("nvme") }.map { "\(place)/\($0)" }
        return ([place] + controllers).contains { ["tcp", "rdma", "fc"].contains(text($0 + "/transport")) }
    }

    /// Where a SCSI device hangs: `../devices/platform/host2/session1/target2:0:0/2:0:0:3/block/sdb`.
    func address(of device: String) -> (lun: Int, isOfArray: Bool) {
        let place = (try? FileManager.default.destinationOfSymbolicLink(atPath: path + "/" + device)) ?? ""
        let parts = place.split(separator: "/")
        let numbers = parts.last { $0.split(separator: ":").count == 4 }?.split(separator: ":")
        return (numbers?.last.flatMap { Int($0) } ?? 0, parts.contains { $0.hasPrefix("session") || $0.hasPrefix("rport-") })
    }
}
