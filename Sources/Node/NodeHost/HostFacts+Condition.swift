import ClusterModel
import DurableFiles
import Foundation

extension HostFacts {
    /// Why the node cannot create the state files of a VM in a directory, as a predicate whose subject is the node; nil if it can.
    package static func systemDiskProblem(at directory: String) -> String? {
        guard let space = try? FileSystemSpace(at: directory) else { return "cannot access its state directory \(directory)" }
        if space.isReadOnly { return "has a read-only system disk" }
        // Root can use reserved blocks, but file systems also count some blocks as free that nothing can allocate.
        let isLow = space.availableBytes < 1 << 20 || (space.freeInodes ?? .max) < 16
        return isLow && !canCreateFile(in: directory) ? "has a full system disk" : nil
    }

    private static func canCreateFile(in directory: String) -> Bool {
        let path = directory + "/.space-check"
        let file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard file >= 0 else { return errno != ENOSPC && errno != EDQUOT }
        defer { close(file) }
        unlink(path)
        return ![ENOSPC, EDQUOT].contains(posix_fallocate(file, 0, 16 << 10))
    }

    /// The state of the interfaces that connect a bridge to the network. Bonds and VLANs are resolved to their members.
    package static func uplinks(of bridge: String) -> [LinkCondition] {
        Set(uplinkPorts(of: bridge).flatMap(lowestInterfaces)).sorted().map { name in
            // With ARP monitoring, a bond also detects a failure that leaves the carrier on.
            let bondStatus = line(of: "/sys/class/net/\(name)/bonding_slave/mii_status")
            return LinkCondition(.uplink, name: name, target: bridge, isUp: hasCarrier(name) && bondStatus != "down")
        }
    }

    private static func lowestInterfaces(below name: String) -> [String] {
        let path = "/sys/class/net/\(name)"
        guard access(path + "/device", F_OK) != 0 else { return [name] }
        let lower =
            access(path + "/bridge", F_OK) == 0
            ? uplinkPorts(of: name) : entries(of: path).filter { $0.hasPrefix("lower_") }.map { String($0.dropFirst("lower_".count)) }
        return lower.isEmpty ? [name] : lower.flatMap(lowestInterfaces)
    }
}
