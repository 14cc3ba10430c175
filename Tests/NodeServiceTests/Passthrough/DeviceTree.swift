import ClusterAPI
import ClusterModel
import Foundation
import Logging
import Synchronization
import TestSupport

@testable import NodeHost

/// A directory with the layout of sysfs in Linux 6.1, and a model of the kernel's driver binding.
final class DeviceTree: Sendable {
    static let node = NodeName(unchecked: "n1")

    private let directory: TemporaryPath
    /// The writes to sysfs, as `FILE=TEXT`.
    let writes = Mutex<[String]>([])
    var root: String { directory.path }

    init() throws {
        directory = try TemporaryPath.directory("sysfs")
        try write(["proc/self/mountinfo": "", "sys/bus/pci/drivers/vfio-pci/unbind": "", "sys/bus/pci/drivers/native/unbind": ""])
    }

    func write(_ files: [String: String], in directory: String = "") throws {
        for (name, text) in files { try Data((text + "\n").utf8).write(to: try url("\(directory)/\(name)")) }
    }

    func link(_ path: String, to target: String) throws {
        try FileManager.default.createSymbolicLink(atPath: try url(path).path, withDestinationPath: "\(root)/\(target)")
    }

    func remove(_ path: String) throws { try FileManager.default.removeItem(atPath: "\(root)/\(path)") }

    private func url(_ path: String) throws -> URL {
        let url = URL(filePath: "\(root)/\(path)")
        try FileManager.default.createDirectory(at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
        return url
    }

    /// Adds a PCI function behind a root port, and returns its directory.
    @discardableResult
    func addPCI(_ address: String, group: Int, driver: String = "native") throws -> String {
        let path = "sys/devices/pci0000:00/0000:00:1c.0/\(address)"
        try write(["vendor": "0x8086", "device": "0x10d3", "class": "0x020000", "reset": ""], in: path)
        try write(["dev/vfio/\(group)": ""])
        try link("sys/bus/pci/devices/\(address)", to: path)
        try link(path + "/iommu_group", to: "sys/kernel/iommu_groups/\(group)")
        try link(path + "/driver", to: "sys/bus/pci/drivers/\(driver)")
        return path
    }

    /// Adds a USB device to bus 1, and returns its directory.
    @discardableResult
    func addUSB(_ port: String, number: Int, serial: String, below controller: String = "sys/devices/platform") throws -> String {
        let path = "\(controller)/usb1/\(port)"
        try write(
            ["idVendor": "46f4", "idProduct": "0001", "bDeviceClass": "00", "busnum": "1", "devnum": "\(number)", "serial": serial],
            in: path)
        try link("sys/bus/usb/devices/\(port)", to: path)
        return path
    }

    /// Adds a disk, a partition, an interface or another member of a class.
    func add(_ deviceClass: String, at path: String, _ files: [String: String] = [:]) throws {
        try write(files.merging(["uevent": ""]) { $1 }, in: path)
        try link("sys/class/\(deviceClass)/\(URL(filePath: path).lastPathComponent)", to: path)
    }

    func scan(_ configuration: DeviceConfiguration = DeviceConfiguration(on: node)) throws -> [DeviceScanner.Finding] {
        try DeviceScanner(root: root, configuration: configuration).scan()
    }

    /// The devices of a new node service.
    func service() -> HostDevices {
        var binder = VFIOBinder(root: root, records: root + "/run/vfio")
        binder.write = { [self] (text, path) throws(APIError) in
            do { try apply(text, to: path) } catch { throw APIError(.failed, "\(error)") }
        }
        return HostDevices(binder: binder, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    /// A function with the file `rejects` fails its probe.
    private func apply(_ text: String, to path: String) throws {
        let (file, device) = (URL(filePath: path).lastPathComponent, "sys/bus/pci/devices/\(text)")
        writes.withLock { $0.append("\(file)=\(text)") }
        switch file {
        case "unbind": try remove(device + "/driver")
        case "drivers_probe" where SystemTree.exists("\(root)/\(device)/rejects"): break
        case "drivers_probe":
            let override = HostFacts.line(of: "\(root)/\(device)/driver_override") ?? ""
            try link(device + "/driver", to: "sys/bus/pci/drivers/\(override.isEmpty ? "native" : override)")
        default: try Data(text.utf8).write(to: URL(filePath: path))
        }
    }
}
