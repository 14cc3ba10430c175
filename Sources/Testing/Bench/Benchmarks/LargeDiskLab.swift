import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

/// Two new sites and a running VM with one thin disk. The VM has no operating system, so its data does not change.
struct LargeDiskLab: Sendable {
    struct Disk: CustomStringConvertible {
        var sizeGiB: UInt64
        var dataGiB: Int
        var dataBytes: Double { Double(dataGiB << 30) }
        var description: String { "\(dataGiB) GiB on \(sizeGiB) GiB" }
    }

    /// A comparison must follow the first copy.
    enum Operation: String, CaseIterable {
        case backup
        case firstCopy = "first-copy"
        case comparison, clone, move
    }

    struct Cost {
        var seconds: Double
        /// The peak resident memory of the largest `apusd` that takes part.
        var megabytes: Double
    }

    let sites: TwoSiteLab
    private let disk: Disk
    private let node: LabNode
    private let client: NodeClient
    private let vm = VMName(unchecked: GuestShape.name)

    /// Replaces the previous lab, so that no measurement inherits its memory or its caches.
    static func up(_ disk: Disk, _ settings: StageSettings) async throws -> LargeDiskLab {
        let sites = try await SiteBench.pairedSites(settings)
        let node = try sites.hq.node("n1")
        let lab = LargeDiskLab(
            sites: sites, disk: disk, node: node, client: node.client.waiting(.seconds(1_800)))
        let definition = VMDefinition(
            name: lab.vm, id: UUID(), memoryMiB: 64, vcpus: 1, cpuModel: GuestShape.cpuModel, machineType: GuestShape.machineType,
            firmware: .bios, disks: [VMDisk(name: "data", byteCount: disk.sizeGiB << 30, isThin: true)], interfaces: [])
        try await withTemporaryDirectory { folder in
            let image = try await LabImage.scattered(
                at: folder + "/image", byteCount: disk.sizeGiB << 30, ranges: 128 * disk.dataGiB, rangeMiB: 8)
            _ = try await lab.client.createMachine(CreateMachineRequest(definition: definition, image: image.name))
            try await lab.requireContent(of: image)
        }
        try await sites.hq.makeVolume(lun: 3, label: "csv2")
        try await lab.apus("vm start \(lab.vm)")
        return lab
    }

    /// Measures an operation and verifies its result.
    func run(_ operation: Operation) async throws -> Cost {
        switch operation {
        case .backup: return try await withTemporaryDirectory { try await backUp(to: $0 + "/repository") }
        case .firstCopy:
            let cost = try await measure(at: sites.sites) {
                try await apus("replica add \(vm) --to dr --every 24h")
                try await apus("replica sync \(vm)")
            }
            try await requireContent(of: .disk("data", of: vm, in: sites.dr))
            return cost
        case .comparison:
            // A forced power-off loses the change tracking.
            try await apus("vm stop \(vm) --force")
            try await apus("vm start \(vm)")
            let before = try await sites.link.sentBytes(from: .hq)
            let cost = try await measure(at: sites.sites) { try await apus("replica sync \(vm)") }
            let sent = try await sites.link.sentBytes(from: .hq) - before
            guard Double(sent) < disk.dataBytes / 10 else { throw BenchError("The comparison of equal disks sent \(sent) bytes.") }
            try await requireContent(of: .disk("data", of: vm, in: sites.dr))
            return cost
        case .clone:
            let cost = try await measure(at: [sites.hq]) { try await apus("vm clone \(vm) copy --volume csv1") }
            try await requireContent(of: .disk("data", of: VMName("copy"), in: sites.hq))
            return cost
        case .move:
            let cost = try await measure(at: [sites.hq]) { try await apus("vm move-disks \(vm) csv2") }
            let target = try await sites.hq.diskID(lun: 3)
            guard try await client.machine(vm).machine.extents(of: "data").allSatisfy({ $0.disk == target }) else {
                throw BenchError("The disk has not moved to csv2.")
            }
            // QEMU writes its cached metadata when it pauses.
            try await apus("vm pause \(vm)")
            try await requireContent(of: .disk("data", of: vm, in: sites.dr))
            return cost
        }
    }

    /// The measurement excludes the integrity check at the end of the run, which reads a larger share of a small repository.
    private func backUp(to repository: String) async throws -> Cost {
        func run() async throws -> BackupPlanStatus.Run? { try await client.call(Endpoints.backupPlans).first?.run }
        try await apus("backup add bench \(vm) --to \(repository) --no-verify")
        let cost = try await measure(at: [sites.hq]) {
            try await apus("backup run bench --detach")
            try await waitUntil("the backup ends", seconds: 1_800) { try await run()?.leftCount == 0 }
        }
        try await waitUntil("the backup run ends", seconds: 1_800) { try await run()?.endedAt != nil }
        guard text(node.serviceLog)?.contains("backup completed") == true, try await directoryBytes(repository) >= disk.dataBytes else {
            throw BenchError("The backup is incomplete: \(try await sites.hq.apus(["backup", "show", "bench"]))")
        }
        try await apus("backup remove bench --accept-loss backup")
        try await apus("backup repository remove \(repository)")
        return cost
    }

    /// Fails unless `work` reads the VM's data from the SAN.
    private func measure(at labs: [Lab], _ work: () async throws -> Void) async throws -> Cost {
        // Otherwise only a small disk would be in the page cache.
        for lab in sites.sites {
            try await lab.san.check(["sh", "-ec", #"sync "$0"; dd if="$0" iflag=nocache count=0"#, lab.backingFile(lun: 2)], seconds: 600)
        }
        let services = labs.flatMap(\.nodes).map { ServiceUsage(node: $0) }
        for service in services { try service.resetPeakMemory() }
        let before = try await bytesFromSAN()
        let seconds = try await timed(work)
        let read = try await bytesFromSAN() - before
        guard read >= disk.dataBytes else { throw BenchError("The operation read only \(Int(read)) bytes of \(disk).") }
        return Cost(seconds: seconds, megabytes: try services.map { try $0.residentMegabytes(isPeak: true) }.reduce(0, max))
    }

    private func bytesFromSAN() async throws -> Double {
        let output = try await sites.hq.san.check(["cat", "/sys/class/net/storage0/statistics/tx_bytes"])
        guard let count = Double(output.dropLast()) else { throw BenchError("The SAN's byte counter is invalid: \(output)") }
        return count
    }

    private func requireContent(of image: LabImage) async throws {
        if let difference = try await image.difference(from: .disk("data", of: vm, in: sites.hq)) {
            throw BenchError("The copy of the disk differs: \(difference)")
        }
    }

    private func apus(_ arguments: String) async throws { try await sites.hq.apus(arguments.components(separatedBy: " "), seconds: 1_800) }
}
