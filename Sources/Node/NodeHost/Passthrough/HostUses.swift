import ClusterModel
import Foundation

/// Finds the disks, interfaces and watchdogs of a device that the host needs. A fact that cannot be read counts as a use.
final class HostUses {
    private let root: String
    private let configuration: DeviceConfiguration
    private var problems: [String] = []
    private lazy var disks = members(of: "block").map { (name: $0.name, path: $0.path, parents: parents(ofDisk: $0.path)) }
    private lazy var interfaces = members(of: "net")
    private lazy var watchdogs = members(of: "watchdog")
    private lazy var fibreChannelPorts = members(of: "fc_host")
    private lazy var mounts = table("/proc/self/mountinfo")
    // A kernel without swap support has no such file.
    private lazy var swaps = SystemTree.exists(root + "/proc/swaps") ? table("/proc/swaps") : []
    private lazy var addressedInterfaces = readAddressedInterfaces()
    private lazy var volumes = configuration.volumePaths.compactMap { SystemTree.resolve(root + $0)?.split(separator: "/").last }

    init(root: String, configuration: DeviceConfiguration) { (self.root, self.configuration) = (root, configuration) }

    /// The uses of everything below a directory of `/sys/devices`, as clauses.
    func below(_ device: String) -> [String] {
        let ownDisks = disks.filter { $0.parents.contains { $0.hasPrefix(device + "/") } }
        var uses = ownDisks.compactMap { use(ofDisk: $0.name, at: $0.path) }
        if uses.isEmpty { uses = ownDisks.filter { isClaimed(disk: $0.name) }.map { "\($0.name) is in use by a file system or a program" } }
        uses += interfaces.filter { $0.path.hasPrefix(device + "/") }.compactMap { use(ofInterface: $0.name, at: $0.path) }
        // A fence can rely on the watchdog.
        uses += watchdogs.filter { $0.path.hasPrefix(device + "/") }.map { "\($0.name) is a watchdog of the host" }
        return uses + problems
    }

    /// The places in `/sys/devices` through which the host reaches a disk or a partition.
    private func parents(ofDisk path: String) -> [String] {
        guard let match = path.firstMatch(of: /.*\/nvme-subsys[0-9]+(?=\/)|.*\/nvme-fabrics\/ctl(?=\/)/) else { return [path] }
        // With NVMe multipath, the disk belongs to a virtual subsystem, which links to its controllers.
        let holder = String(match.output)
        let names = HostFacts.entries(of: holder).filter { holder.contains("/nvme-subsys") || path.contains("/\($0)/") }
        return names.compactMap { SystemTree.resolve("\(holder)/\($0)") }.flatMap { controller in
            // A Fibre Channel controller is virtual too. Its address contains the name of the adapter's port.
            let address = HostFacts.line(of: controller + "/address") ?? ""
            let ports = fibreChannelPorts.filter { HostFacts.line(of: $0.path + "/port_name").map { address.contains($0) } == true }
            return [controller] + ports.map(\.path)
        }
    }

    private func use(ofDisk name: String, at path: String) -> String? {
        // The hidden path of an NVMe namespace has no device number.
        let number = HostFacts.line(of: path + "/dev")?[...]
        if let mount = mounts.first(where: { $0.count > 4 && $0[2] == number }) { return "\(name) is mounted on \(mount[4])" }
        if swaps.contains(where: { $0.first == "/dev/\(name)" }) { return "\(name) is swap space" }
        let id = HostFacts.line(of: path + "/device/wwid") ?? HostFacts.line(of: path + "/wwid")
        if id.map(configuration.clusterDisks.contains) == true || volumes.contains(name[...]) { return "\(name) is a disk of the cluster" }
        return HostFacts.entries(of: path + "/holders").min().map { "\(name) is part of \($0)" }
    }

    /// Detects Btrfs and ZFS, which have neither holders nor the disk's number in the mount table. See `O_EXCL` in open(2).
    private func isClaimed(disk name: String) -> Bool {
        let file = open("\(root)/dev/\(name)", O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { return errno == EBUSY }
        close(file)
        return false
    }

    private func use(ofInterface name: String, at path: String) -> String? {
        if configuration.uplinks.contains(name) { return "\(name) is the uplink of a VM network" }
        let upper = HostFacts.entries(of: path).filter { $0.hasPrefix("upper_") }.min().map { String($0.trimmingPrefix("upper_")) }
        if let user = SystemTree.linkName(path + "/master") ?? upper { return "\(name) is part of \(user)" }
        return addressedInterfaces.contains(name) ? "\(name) has an IP address" : nil
    }

    /// The interfaces with an address that is not link-local.
    private func readAddressedInterfaces() -> Set<String> {
        var list: UnsafeMutablePointer<ifaddrs>?
        if getifaddrs(&list) != 0 { problems.append("the IP addresses of the host cannot be read") }
        guard let list else { return [] }
        defer { freeifaddrs(list) }
        var names: Set<String> = []
        for entry in sequence(first: list, next: { $0.pointee.ifa_next }) {
            guard let address = entry.pointee.ifa_addr, [AF_INET, AF_INET6].contains(Int32(address.pointee.sa_family)) else { continue }
            // The address starts at byte 4 of a sockaddr_in, and at byte 8 of a sockaddr_in6.
            let bytes = UnsafeRawBufferPointer(start: address, count: 10)
            let isLinkLocal =
                Int32(address.pointee.sa_family) == AF_INET ? (bytes[4], bytes[5]) == (169, 254) : (bytes[8], bytes[9]) == (0xfe, 0x80)
            // An address can have a label such as eth0:1.
            if !isLinkLocal { names.insert(String(String(cString: entry.pointee.ifa_name).prefix { $0 != ":" })) }
        }
        return names
    }

    private func members(of deviceClass: String) -> [(name: String, path: String)] {
        do { return try SystemTree.members(of: "\(root)/sys/class/\(deviceClass)") } catch {
            problems.append("/sys/class/\(deviceClass) cannot be read")
            return []
        }
    }

    private func table(_ path: String) -> [[Substring]] {
        do {
            return try HostFacts.text(of: root + path).split(separator: "\n").map { $0.split(whereSeparator: \.isWhitespace) }
        } catch {
            problems.append("\(path) cannot be read")
            return []
        }
    }
}
