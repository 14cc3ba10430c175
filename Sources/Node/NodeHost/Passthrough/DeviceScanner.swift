import ClusterAPI
import ClusterModel
import Foundation

/// Reads the PCI functions and USB devices of a host from sysfs. Its calls block.
package struct DeviceScanner: Sendable {
    /// A device, and what QEMU needs to know about it.
    package struct Finding: Hashable, Sendable {
        package var device: HostDevice
        /// The file through which QEMU opens the device; nil for a PCI function without an IOMMU group.
        package var file: String?
        /// The total size of the BARs of a PCI function.
        package var memoryBytes: UInt64 = 0
    }

    /// The prefix of `/sys`, `/proc` and `/dev`. Only a lab sets it, so that its nodes never touch the devices of the real host.
    package static let hostRoot = ProcessInfo.processInfo.environment["APUS_DEVICE_ROOT"] ?? ""

    let root: String
    let configuration: DeviceConfiguration

    package init(root: String, configuration: DeviceConfiguration) { (self.root, self.configuration) = (root, configuration) }

    /// Returns all devices, sorted by bus and address.
    ///
    /// - Parameter needsUses: Selects the devices whose disks and interfaces are examined.
    package func scan(needsUses: (HostDevice) -> Bool = { _ in true }) throws(APIError) -> [Finding] {
        let uses = HostUses(root: root, configuration: configuration)
        var findings: [Finding] = []
        for kind in DeviceKind.allCases {
            for (address, path) in try SystemTree.members(of: "\(root)/sys/bus/\(kind.rawValue)/devices") {
                guard var finding = kind == .pci ? pciFunction(address, at: path) : usbDevice(address, at: path) else { continue }
                if needsUses(finding.device) { finding.device.hostUses += uses.below(path) }
                findings.append(finding)
            }
        }
        return findings
    }

    /// Documentation/ABI/testing/sysfs-bus-pci. It avoids `sriov_numvfs` and `reset_method`, which wait for the lock of the device.
    private func pciFunction(_ address: String, at path: String) -> Finding? {
        guard let identity = identity(at: path, vendor: "vendor", product: "device", class: "class") else { return nil }
        let group = SystemTree.linkName(path + "/iommu_group").flatMap { Int($0) }
        let device = HostDevice(
            kind: .pci, address: address, identity: identity, name: productName(of: address), driver: SystemTree.linkName(path + "/driver"),
            iommuGroup: group, hostUses: SystemTree.exists(path + "/virtfn0") ? ["\(address) has enabled virtual functions"] : [],
            canReset: SystemTree.exists(path + "/reset"), isBootDisplay: HostFacts.line(of: path + "/boot_vga") == "1")
        // Each of the first six lines has the start, the end and the flags of a BAR.
        let bars = SystemTree.lines(path + "/resource").prefix(6).map { $0.split(separator: " ").compactMap(SystemTree.hexadecimal) }
        let size = bars.filter { $0.count == 3 && $0[1] > $0[0] }.reduce(0) { $0 + $1[1] - $1[0] + 1 }
        return Finding(device: device, file: group.map { "\(root)/dev/vfio/\($0)" }, memoryBytes: size)
    }

    /// Returns nil for root hubs, and for interfaces, which have no IDs.
    private func usbDevice(_ port: String, at path: String) -> Finding? {
        // The classes of the interfaces depend on the configuration that a guest selects, so they cannot be part of the identity.
        guard DeviceKind(address: port) == .usb,
            var identity = identity(at: path, vendor: "idVendor", product: "idProduct", class: "bDeviceClass")
        else { return nil }
        identity.classCode <<= 16
        // The device chooses these strings.
        func text(_ name: String) -> String? {
            let scalars = (HostFacts.line(of: "\(path)/\(name)") ?? "").unicodeScalars.filter { $0.properties.generalCategory != .control }
            return scalars.isEmpty ? nil : String(scalars)
        }
        let name = ["manufacturer", "product"].compactMap(text).joined(separator: " ")
        let numbers = ["busnum", "devnum"].compactMap(text).compactMap { Int($0) }.map { String(String(1_000 + $0).suffix(3)) }
        guard numbers.count == 2 else { return nil }
        let device = HostDevice(
            kind: .usb, address: port, identity: identity, name: name.isEmpty ? nil : name, serial: text("serial"),
            driver: SystemTree.linkName("\(path)/\(port):1.0/driver"))
        return Finding(device: device, file: "\(root)/dev/bus/usb/\(numbers[0])/\(numbers[1])")
    }

    /// Returns nil for a device that has just been removed.
    private func identity(at path: String, vendor: String, product: String, class classCode: String) -> DeviceIdentity? {
        let values = [vendor, product, classCode].compactMap {
            HostFacts.line(of: "\(path)/\($0)").flatMap { SystemTree.hexadecimal($0[...]) }
        }
        guard values.count == 3 else { return nil }
        return DeviceIdentity(
            vendor: UInt16(clamping: values[0]), product: UInt16(clamping: values[1]), classCode: UInt32(clamping: values[2]))
    }

    /// The name from the hardware database of udev.
    private func productName(of address: String) -> String? {
        let lines = SystemTree.lines("\(root)/run/udev/data/+pci:\(address)")
        let parts = ["E:ID_VENDOR_FROM_DATABASE=", "E:ID_MODEL_FROM_DATABASE="].compactMap { key in
            lines.first { $0.hasPrefix(key) }?.dropFirst(key.count)
        }
        return parts.isEmpty ? nil : parts.joined(separator: " ")
    }
}

/// Reads the files and links of sysfs.
enum SystemTree {
    /// The links in a directory of a bus or a class, sorted and resolved. A kernel without that bus or class has no directory.
    static func members(of directory: String) throws(APIError) -> [(name: String, path: String)] {
        guard exists(directory) else { return [] }
        let names: [String]
        do { names = try FileManager.default.contentsOfDirectory(atPath: directory) } catch {
            throw APIError(.failed, "\(directory) cannot be read: \(error.localizedDescription)")
        }
        return names.sorted().compactMap { name in resolve("\(directory)/\(name)").map { (name, $0) } }
    }

    static func resolve(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// The last component of the target of a link.
    static func linkName(_ path: String) -> String? {
        (try? FileManager.default.destinationOfSymbolicLink(atPath: path))?.split(separator: "/").last.map(String.init)
    }

    static func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }
    static func lines(_ path: String) -> [Substring] { HostFacts.line(of: path)?.split(separator: "\n") ?? [] }
    static func hexadecimal(_ text: Substring) -> UInt64? { UInt64(text.trimmingPrefix("0x"), radix: 16) }
}
