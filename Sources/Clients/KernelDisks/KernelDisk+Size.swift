import Foundation
import Processes
import SCSI

extension KernelDisk {
    /// The size of the block device; nil if the kernel does not know it.
    func byteCount(in system: String) -> UInt64? {
        // sysfs counts 512-byte sectors, whatever the block size is.
        Self.directory(of: device, in: system).text("size").flatMap { UInt64($0) }.flatMap { $0 > 0 ? $0 * 512 : nil }
    }

    /// The number of paths that are up.
    public func workingPathCount(in system: String = "/sys") -> Int {
        pathDevices(in: system).count { ["running", "live"].contains($0.text("state")) }
    }

    /// Rereads the size of every path, then resizes the multipath map.
    func rescan(in system: String) async throws {
        for file in pathDevices(in: system).map({ $0.path + (speaksNVMe ? "/rescan_controller" : "/rescan") }) {
            try await Blocking.run("Writing \(file)", within: DiskPatience.question) { () throws(SCSITransportError) in
                let descriptor = open(file, O_WRONLY | O_CLOEXEC)
                defer { if descriptor >= 0 { close(descriptor) } }
                guard descriptor >= 0, write(descriptor, "1", 1) == 1 else {
                    throw SCSITransportError(
                        cause: .refused, outcome: .notSent, description: "Cannot write \(file): \(String(cString: strerror(errno))).")
                }
            }
        }
        guard let map else { return }
        guard Set(paths.map { Self.directory(of: $0, in: system).text("size") }).count == 1 else {
            throw DeviceMapperError(
                problem: "The paths of \(map) have different sizes. Repair the failed paths (multipath -ll) and try again")
        }
        let result = try await Program(["multipathd", "resize", "map", map], timeout: .seconds(60)).run()
        guard result.isSuccess else { throw DeviceMapperError(problem: "multipathd resize map \(map) failed: \(result.text)") }
    }

    /// The sysfs directories of the SCSI devices or NVMe controllers that lead to the disk.
    private func pathDevices(in system: String) -> [Folder] {
        paths.flatMap { path -> [Folder] in
            let parent = Folder(Self.directory(of: path, in: system).path + "/device")
            // With native NVMe multipath the parent is a subsystem, which links to its controllers.
            let controllers = parent.entries.filter { $0.wholeMatch(of: /nvme\d+/) != nil }
            return controllers.isEmpty ? [parent] : controllers.map { Folder(parent.path + "/" + $0) }
        }
    }

    private static func directory(of device: String, in system: String) -> Folder {
        Folder(system + "/block/" + device.dropFirst("/dev/".count))
    }
}
