/// A change in QEMU that prevents some VMs from continuing on a newer version (decision 0099).
///
/// QEMU 10.0.13 and 11.0.4 enlarge every virtio queue to 1,024 entries when a guest boots or a device is added. QEMU 11.1 does not load
/// the state of such a device. The queues keep their size in a migration, so only the VM's QEMU process knows whether it is affected.
public enum VirtioQueues {
    /// The number of entries of an enlarged queue.
    public static let enlargedSize = 1_024

    /// Whether guests that boot on a QEMU version, such as `10.0.13`, get enlarged queues.
    public static func areEnlarged(byQEMU version: String) -> Bool {
        let numbers = numbers(of: version)
        return [([10, 0], 13), ([11, 0], 4)].contains { series, first in
            numbers.starts(with: series) && numbers.dropFirst(2).first ?? 0 >= first
        }
    }

    /// Whether a QEMU version rejects the state of a guest with enlarged queues. An unknown version does not.
    public static func areRejected(byQEMU version: String) -> Bool { !numbers(of: version).lexicographicallyPrecedes([11, 1]) }

    /// Explains why a VM cannot migrate to a node.
    public static func refusal(of vm: VMName, on node: String, qemuVersion: String) -> String {
        "\(vm) cannot migrate to QEMU \(qemuVersion) on \(node), because an earlier QEMU version has enlarged its virtio queues."
    }

    /// The commands that give a VM queues of the normal size.
    public static func remedy(for vm: String, on node: String) -> String { "apus vm stop \(vm); apus vm start \(vm) --on \(node)" }

    private static func numbers(of version: String) -> [Int] { version.split(separator: ".").compactMap { Int($0) } }
}
