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
    /// ``TestLab`` saves the node logs if the test fails.
    ///
    /// - Parameters:
    ///   - hq: The number of nodes, like `dr`. A cluster with an even number and a SAN has a witness disk.
    ///   - quota: The space that each site grants the other. nil leaves the sites unpaired.
    ///   - system: Another Debian release for all nodes, from `LabTools.system(of:)`.
    ///   - prepare: Runs for each site before its nodes form the cluster.
    static func run(
        hq: Int = 1, dr: Int = 1, storage: LabStorage = .iscsi, quota: String? = "6G", system: String? = nil,
        prepare: @Sendable (Lab) async throws -> Void = { _ in },
        test: (TwoSites) async throws -> Void
    ) async throws {
        let prefix = labPrefix.own
        func describe(_ nodeCount: Int) throws -> LabDescription {
            var description = try LabDescription(prefix: prefix, nodeCount: nodeCount, owner: getpid(), storage: storage)
            if let system { description.systems = Dictionary(uniqueKeysWithValues: description.nodes.map { ($0, system) }) }
            return description
        }
        try await TestLab.run(prefix: prefix) {
            let lab = try await TwoSiteLab.up(hq: describe(hq), dr: describe(dr), tools: .find())
            let sites = TwoSites(lab: lab, hq: TestSite(lab.hq), dr: TestSite(lab.dr))
            for site in lab.sites { try await prepare(site) }
            async let second: Void = sites.dr.formCluster()
            try await sites.hq.formCluster()
            try await second
            if let quota { try await lab.pair(quota: quota) }
            try await test(sites)
        }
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
    ///   - type: The guest. UEFI and `churnKBPerSecond` require Linux.
    ///   - site: The default is `hq`.
    ///   - starts: Starts the VM and waits for its first writes.
    ///   - firmware: Boots from the root disk with this firmware. The default boots the kernel directly.
    ///   - churnKBPerSecond: Adds the disk `load`, to which the guest writes incompressible data at this rate.
    ///   - customize: Changes the definition.
    func guest(
        _ number: Int, type: LabGuestType = .minimal, at site: TestSite? = nil, starts: Bool = true, firmware: Firmware? = nil,
        churnKBPerSecond: Int? = nil, customize: (inout VMDefinition) throws -> Void = { _ in }
    ) async throws -> SiteGuest {
        if type != .linux, firmware == .uefi || churnKBPerSecond != nil { throw Unexpected("This guest requires type: .linux.") }
        let site = site ?? hq
        let tools = site.lab.tools
        var options = [SiteJournal.kernelOption]
        var disks = [
            VMDisk(name: "root", byteCount: firmware == nil ? 16 << 20 : 64 << 20), VMDisk(name: "data", byteCount: 16 << 20, isThin: true),
        ]
        if let churnKBPerSecond {
            options.append("apus.churn=/dev/vdc:\(churnKBPerSecond)")
            disks.append(VMDisk(name: "load", byteCount: 32 << 20))
        }
        if firmware != nil { try await type.makeImage(at: site.node("n1").stateFolder + "/guest.img", options: options, tools: tools) }
        let boot = if let firmware { firmware } else { try await type.directBoot(options: options, tools: tools) }
        var definition = VMDefinition.sample(
            "web\(number)", memoryMiB: 256, firmware: boot, disks: disks,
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
}
