import ClusterAPI
import Foundation

/// Reads the disks of a host from the output of lsblk(8).
package enum BlockDeviceList {
    static let command = [
        "lsblk", "--json", "--bytes", "--output", "NAME,PATH,TYPE,SIZE,MODEL,SERIAL,WWN,TRAN,RO,RM,FSTYPE,PTTYPE,MOUNTPOINTS",
    ]

    private struct Listing: Decodable { var blockdevices: [Device] }

    private struct Device: Decodable {
        var name, path, type: String
        var size: UInt64?
        var model, serial, wwn, tran, fstype, pttype: String?
        var ro, rm: Bool?
        var mountpoints: [String?]?
        var children: [Device]?

        /// The device and everything that is built on it.
        var tree: [Device] { [self] + (children ?? []).flatMap(\.tree) }
    }

    /// - Parameters:
    ///   - volumePaths: The devices of local volumes.
    ///   - clusterDisks: The IDs of the cluster's disks, such as `naa.6001…`.
    package static func disks(in json: String, volumePaths: Set<String>, clusterDisks: [String]) throws -> [NodeDisk] {
        let devices = try JSONDecoder().decode(Listing.self, from: Data(json.utf8)).blockdevices
        return devices.compactMap { device in
            guard device.type == "disk", let size = device.size, size > 0, !["zram", "nbd", "fd"].contains(where: device.name.hasPrefix)
            else { return nil }
            let id = device.wwn.map { $0.hasPrefix("0x") ? "naa." + $0.dropFirst(2) : $0 }
            let isInCluster = device.tree.contains { volumePaths.contains($0.path) } || clusterDisks.contains { $0 == id }
            return NodeDisk(
                path: device.path, byteCount: size, model: device.model?.trimmingCharacters(in: .whitespaces), serial: device.serial,
                transport: device.tran, usage: usage(of: device, isInCluster: isInCluster))
        }
    }

    private static func usage(of device: Device, isInCluster: Bool) -> String? {
        let mounts = device.tree.flatMap { $0.mountpoints ?? [] }.compactMap(\.self)
        if mounts.contains("/") { return "System disk" }
        if isInCluster { return "Used by Apus" }
        if let mount = mounts.min() { return mount == "[SWAP]" ? "Swap" : "Mounted on \(mount)" }
        if ["iscsi", "fc", "fcoe"].contains(device.tran) || device.tree.contains(where: { $0.type == "mpath" }) { return "SAN LUN" }
        if let content = device.fstype { return "Contains data (\(content))" }
        if device.pttype != nil || device.children != nil { return "Contains partitions" }
        if device.ro == true { return "Read-only" }
        return device.rm == true ? "Removable" : nil
    }
}
