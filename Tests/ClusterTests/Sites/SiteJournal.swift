import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// The journal of a ``SiteGuest``. Its records alternate between two disks, so it has gaps if the disks are from different instants.
enum SiteJournal {
    private static let byteCount: UInt64 = 2 << 20
    static let kernelOption = "apus.journal=80:/dev/vda,/dev/vdb:\(LabGuest.journalOffset):\(byteCount)"

    /// Reads the journal of a VM directly from the SAN of a site. A running VM is suspended while its disks are copied.
    static func read(_ vm: VMName, at site: TestSite) async throws -> JournalReport {
        let machine = try await site.client().machine(vm).machine
        var files: [DiskID: String] = [:]
        for disk in try await site.client().disks() { files[disk.id] = try site.lab.backingFile(lun: disk.lun) }
        let node = try site.node()
        let name = "journal-\(UUID().uuidString)"
        let (outside, inside) = ("\(node.stateFolder)/\(name)", "/var/lib/apus/\(name)")
        try FileManager.default.createDirectory(atPath: outside, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: outside) }

        let disks = machine.definition.disks.prefix(2)
        let end = LabGuest.journalOffset + byteCount
        do {
            let processes = site.lab.nodes.flatMap { $0.processes(of: machine.definition.id) }
            for process in processes { kill(process, SIGSTOP) }
            defer { for process in processes { kill(process, SIGCONT) } }
            // Let the last write reach the SAN.
            try await Task.sleep(for: .milliseconds(50))
            for disk in disks {
                let bytes = try content(of: machine.extents(of: disk.name), in: files, limit: disk.isThin == true ? .max : end)
                try bytes.write(to: URL(filePath: "\(outside)/\(disk.name)"))
            }
        }
        for disk in disks where disk.isThin == true {
            // Code 3 reports only leaked clusters, which a power failure can cause.
            let script = #"qemu-img check -f qcow2 "$0" || [ $? = 3 ]; qemu-img convert -f qcow2 -O raw "$0" "$0.raw"; mv "$0.raw" "$0""#
            let result = try await node.exec(["sh", "-ec", script, "\(inside)/\(disk.name)"])
            guard result.isSuccess else { throw Unexpected("The thin disk \(disk.name) of \(vm) at \(site.name) is corrupt: \(result)") }
        }
        return try await JournalReport.read(
            striped: disks.map { "\(outside)/\($0.name)" }, offset: LabGuest.journalOffset, byteCount: byteCount, tools: site.lab.tools)
    }

    private static func content(of extents: [ClusterModel.Extent], in files: [DiskID: String], limit: UInt64) throws -> Data {
        var bytes = Data()
        for extent in extents where bytes.count < limit {
            let file = try FileHandle(forReadingFrom: URL(filePath: #require(files[extent.disk])))
            defer { try? file.close() }
            try file.seek(toOffset: extent.byteOffset)
            bytes += try file.read(upToCount: Int(min(extent.byteCount, limit))) ?? Data()
        }
        return bytes
    }
}
