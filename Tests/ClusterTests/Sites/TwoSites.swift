import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// A test lab with the clusters `hq` and `dr`. Each has the nodes n1, n2, ..., the volume `csv1` and the bridge `br0`.
///
///     try await TwoSites.run { sites in
///         let guest = try await sites.guest(1)
///         try await guest.replicate()
///         let written = try await guest.waitForWrites(at: sites.hq)
///         try await sites.hq.apus("replica sync web1")
///         #expect(try await guest.verifyPoint(at: sites.dr).last >= written)
///     }
struct TwoSites: Sendable {
    let lab: TwoSiteLab
    let hq: TestSite
    let dr: TestSite

    var link: LabLink { lab.link }
    var all: [TestSite] { [hq, dr] }

    /// Builds the lab, runs a test in it and removes it.
    ///
    /// If the test throws, the node logs are saved in `/var/tmp/apus-site-logs`, and `KEEP=1` keeps the lab. `APUS_LOGS=1` always saves the logs.
    ///
    /// - Parameters:
    ///   - hq: The number of nodes, like `dr`. A cluster with an even number has a witness disk.
    ///   - quota: The space that each site grants the other. nil leaves the sites unpaired.
    ///   - system: Another Debian release for all nodes, from `LabTools.system(of:)`.
    ///   - prepare: Runs for each site before its nodes form the cluster.
    static func run(
        hq: Int = 1, dr: Int = 1, quota: String? = "6G", system: String? = nil, prepare: @Sendable (Lab) async throws -> Void = { _ in },
        test: (TwoSites) async throws -> Void
    ) async throws {
        try await labPrefix.takeDownOrphans()
        let (prefix, environment) = (labPrefix.own, ProcessInfo.processInfo.environment)
        func describe(_ nodeCount: Int) throws -> LabDescription {
            var description = try LabDescription(prefix: prefix, nodeCount: nodeCount, owner: getpid())
            if let system { description.systems = Dictionary(uniqueKeysWithValues: description.nodes.map { ($0, system) }) }
            return description
        }
        let lab = try await TwoSiteLab.up(hq: describe(hq), dr: describe(dr), tools: .find())
        let sites = TwoSites(lab: lab, hq: TestSite(lab.hq), dr: TestSite(lab.dr))
        var failure: (any Error)?
        do {
            for site in lab.sites { try await prepare(site) }
            async let second: Void = sites.dr.formCluster()
            try await sites.hq.formCluster()
            try await second
            if let quota { try await lab.pair(quota: quota) }
            try await test(sites)
        } catch { failure = error }
        if failure != nil || environment["APUS_LOGS"] != nil {
            do { try sites.saveLogs() } catch { Issue.record(error, "The node logs were not saved.") }
        }
        for site in sites.all { await site.stage.close() }
        // A separate task also cleans up after the time limit has canceled the test.
        if failure == nil || environment["KEEP"] == nil { _ = try await Task { try await LabBuilder.down(prefix: prefix) }.value }
        if let failure { throw failure }
    }

    /// Restores the link, powers on all nodes and waits until both clusters are healthy.
    func heal() async throws {
        try await link.restore()
        for site in all { try await site.stage.heal() }
        for site in all { try await site.stage.settle() }
    }

    /// Creates the VM `webN` on n1 of a site. Its guest writes one journal across the thick disk `root` and the thin disk `data`.
    ///
    /// - Parameters:
    ///   - number: 1 to 9. The guest's address is 10.77.0.N.
    ///   - site: The default is `hq`.
    ///   - starts: Starts the VM and waits for its first writes.
    ///   - firmware: Boots from the root disk with this firmware. The default boots the kernel directly, in half the CPU time.
    ///   - churnKBPerSecond: Adds the disk `load`, to which the guest writes incompressible data at this rate.
    ///   - customize: Changes the definition.
    func guest(
        _ number: Int, at site: TestSite? = nil, starts: Bool = true, firmware: Firmware? = nil, churnKBPerSecond: Int? = nil,
        customize: (inout VMDefinition) throws -> Void = { _ in }
    ) async throws -> SiteGuest {
        let site = site ?? hq
        let system = try await site.lab.guest()
        var options = [SiteJournal.kernelOption]
        var disks = [
            VMDisk(name: "root", byteCount: firmware == nil ? 16 << 20 : 64 << 20), VMDisk(name: "data", byteCount: 16 << 20, isThin: true),
        ]
        if let churnKBPerSecond {
            options.append("apus.churn=/dev/vdc:\(churnKBPerSecond)")
            disks.append(VMDisk(name: "load", byteCount: 32 << 20))
        }
        if firmware != nil { try await system.makeImage(at: site.node("n1").stateFolder + "/guest.img", options: options) }
        let boot = if let firmware { firmware } else { try await system.directBoot(options: options) }
        var definition = VMDefinition(
            name: VMName(unchecked: "web\(number)"), id: UUID(), memoryMiB: 256, vcpus: 1, cpuModel: "Nehalem", machineType: "pc-q35-7.2",
            firmware: boot, disks: disks,
            interfaces: [VMInterface(name: "net0", mac: try #require(MACAddress("52:54:00:00:00:0\(number)")), bridge: "br0")])
        try customize(&definition)
        _ = try await site.client("n1").createMachine(
            CreateMachineRequest(definition: definition, image: firmware == nil ? nil : GuestMachine.image))
        let guest = SiteGuest(sites: self, name: definition.name, id: definition.id, address: "10.77.0.\(number)")
        if starts {
            _ = try await site.client("n1").startMachine(guest.name)
            try await guest.waitForWrites(at: site)
        }
        return guest
    }

    /// Copies the logs of all services and VMs, and prints their directory.
    func saveLogs() throws {
        let directory = "/var/tmp/apus-site-logs/\(lab.hq.description.prefix)-\(UUID().uuidString.prefix(4))"
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        print("    Node logs: \(directory)")
        for site in all {
            for node in site.lab.nodes {
                for path in try FileManager.default.subpathsOfDirectory(atPath: node.runtimeFolder) where path.hasSuffix(".log") {
                    let copy = "\(directory)/\(site.name)-\(node.name)-\(path.replacing("/", with: "-"))"
                    try FileManager.default.contents(atPath: node.runtimeFolder + "/" + path)?.write(to: URL(filePath: copy))
                }
            }
        }
    }
}
