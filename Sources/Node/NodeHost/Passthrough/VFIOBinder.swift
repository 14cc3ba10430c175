import ClusterAPI
import Foundation
import Processes

/// Moves PCI functions between their drivers and `vfio-pci` (`driver_override` in Documentation/ABI/testing/sysfs-bus-pci).
///
/// Binding blocks until the previous driver has released the device.
package struct VFIOBinder: Sendable {
    static let driver = "vfio-pci"

    let root: String
    /// Has a file for each function that this node has bound. Other functions of `vfio-pci` belong to the administrator.
    ///
    /// It is in the runtime directory, because a binding outlasts the node service but not a reboot.
    let records: String
    /// Writes an attribute of sysfs. Tests replace it with a model of the kernel.
    package var write: @Sendable (_ text: String, _ path: String) throws(APIError) -> Void = Self.writeAttribute

    package init(root: String, records: String) { (self.root, self.records) = (root, records) }

    /// The functions that this node has bound.
    var bound: [String] { HostFacts.entries(of: records).sorted() }
    private var bus: String { root + "/sys/bus/pci" }

    func loadModules() async throws {
        guard !SystemTree.exists("\(bus)/drivers/\(Self.driver)") else { return }
        let command = ["modprobe", "--all", "vfio_iommu_type1", Self.driver]
        let result = try await Program(command, timeout: .seconds(20), termination: .immediate, environment: Program.systemEnvironment)
            .run()
        guard result.isSuccess else { throw APIError(.failed, "modprobe \(result.timedOut ? "timed out" : "failed: \(result.text)")") }
    }

    func bind(_ address: String) throws {
        let device = "\(bus)/devices/\(address)"
        try FileManager.default.createDirectory(atPath: records, withIntermediateDirectories: true)
        try Data().write(to: URL(filePath: "\(records)/\(address)"))
        // The override comes first, so that no other driver can take the function after it is unbound.
        try write(Self.driver, device + "/driver_override")
        if SystemTree.exists(device + "/driver") { try write(address, device + "/driver/unbind") }
        try write(address, bus + "/drivers_probe")
        guard SystemTree.linkName(device + "/driver") == Self.driver else { throw APIError(.failed, "the driver rejected \(address)") }
    }

    /// Returns a function to the host. No VM may hold it, because the kernel would wait for that VM.
    func unbind(_ address: String) throws {
        let device = "\(bus)/devices/\(address)"
        if SystemTree.exists(device) {
            try write("\n", device + "/driver_override")
            if SystemTree.linkName(device + "/driver") == Self.driver { try write(address, device + "/driver/unbind") }
            try write(address, bus + "/drivers_probe")
        }
        try FileManager.default.removeItem(atPath: "\(records)/\(address)")
    }

    @Sendable private static func writeAttribute(_ text: String, to path: String) throws(APIError) {
        let file = open(path, O_WRONLY | O_CLOEXEC)
        defer { if file >= 0 { close(file) } }
        guard file >= 0, Glibc.write(file, text, text.utf8.count) == text.utf8.count else {
            throw APIError(.failed, "writing to \(path) failed: \(String(cString: strerror(errno)))")
        }
    }
}
