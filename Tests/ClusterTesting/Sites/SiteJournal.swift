import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient

/// The journal of a ``SiteGuest``. Its records alternate between two disks, so it has gaps if the disks are from different instants.
enum SiteJournal {
    private static let byteCount: UInt64 = 2 << 20
    static let kernelOption = "apus.journal=80:/dev/vda,/dev/vdb:\(LabGuest.journalOffset):\(byteCount)"

    /// Reads the journal of a VM directly from the volumes of a site. A running VM is suspended while its disks are copied.
    static func read(_ vm: VMName, at site: TestSite) async throws -> JournalReport {
        let machine = try await site.client().machine(vm).machine
        let volumes = LabVolumes(site.lab, volumes: try await site.client().disks())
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
                let bytes = try await volumes.read(machine.extents(of: disk.name), limit: disk.isThin == true ? .max : end)
                try bytes.write(to: URL(filePath: "\(outside)/\(disk.name)"))
            }
        }
        for disk in disks where disk.isThin == true {
            // Code 3 reports only leaked clusters, which a power failure can cause.
            let script = #"qemu-img check -f qcow2 "$0" || [ $? = 3 ]; qemu-img convert -f qcow2 -O raw "$0" "$0.raw"; mv "$0.raw" "$0""#
            let result = try await node.exec(["sh", "-ec", script, "\(inside)/\(disk.name)"])
            guard result.isSuccess else { throw Unexpected("The thin disk \(disk.name) of \(vm) at \(site.name) is corrupt: \(result)") }
        }
        return try await read(images: disks.map { "\(outside)/\($0.name)" }, at: site)
    }

    /// Reads the journal from raw images of the two disks.
    static func read(images: [String], at site: TestSite) async throws -> JournalReport {
        try await JournalReport.read(striped: images, offset: LabGuest.journalOffset, byteCount: byteCount, tools: site.lab.tools)
    }
}
