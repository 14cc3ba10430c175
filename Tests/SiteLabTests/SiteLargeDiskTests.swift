import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: every operation preserves the data of a 16 TiB disk, and none depends on a large system disk.
/// Method: the disk has more data than fits into a state directory. The guest overwrites that data and allocates new blocks.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection, .stepPerTest))
struct SiteLargeDiskTests {
    @Test("A writing VM with 16 TiB survives snapshot, backup, replication, migration, failover and restore", .timeLimit(.minutes(30)))
    func lifecycle() async throws {
        let folder = try TemporaryPath.directory("large", in: "/var/tmp")
        let source = try await LabImage.scattered(at: folder.path + "/source", byteCount: ScatterGuest.byteCount, ranges: 64, rangeMiB: 5)

        try await TwoSites.run(hq: 2, prepare: Self.limitStateDirectories) { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            var guest = ScatterGuest(source: source, site: hq)
            let replica = ScatterGuest(source: source, site: dr)
            func replicate(_ title: String) async throws -> Int {
                let written = try await guest.waitForWrites()
                try await step(title, "replica sync db", at: hq)
                let replicated = try await replica.verify()
                #expect(replicated >= written, "\(title)")
                return replicated
            }
            /// Returns the numbers of steps that a copy from the command can have.
            func capture(_ title: String, _ command: String) async throws -> ClosedRange<Int> {
                let before = try await guest.waitForWrites()
                try await step(title, command, at: hq)
                return try await before...guest.waitForWrites()
            }

            try await step("creation") { try await create(guest) }
            let snapshot = try await capture("snapshot", "vm snapshot create db early")
            try await hq.apus("backup add nightly db --to \(folder)/repository --no-verify")
            _ = try await capture("first backup", "backup run nightly")
            // Later cycles run only on request, so that the replica is idle during its verification.
            try await step("first copy") {
                try await hq.apus("replica add db --to dr --every 24h")
                try await hq.apus("replica sync db", seconds: 600)
            }
            _ = try await replicate("replication cycle")

            try await step("migration", "vm migrate db --to n2", at: hq)
            guest.node = "n2"
            try await guest.verifyRunning()
            let backup = try await capture("second backup", "backup run nightly")
            _ = try await replicate("cycle after the migration")

            let written = try await guest.waitForWrites()
            guest.node = "n1"
            try await step("node failover") {
                try await hq.stage.powerOff([hq.node("n2").name])
                #expect(try await guest.waitForRestart() >= written)
            }
            try await guest.verifyRunning()
            let replicated = try await replicate("comparison")

            try await sites.link.cut()
            try await hq.apus("vm stop db --force")
            try await step("site failover", "replica failover db --yes", at: dr)
            #expect(try await replica.waitForRestart() == replicated)
            try await replica.verifyRunning()
            try await dr.apus("vm stop db --force")

            try await step("revert", "vm snapshot revert db early --yes", at: hq)
            #expect(snapshot.contains(try await guest.verify()))
            try await restore(source, at: hq, expecting: backup)
        }
    }

    private func create(_ guest: ScatterGuest) async throws {
        let definition = VMDefinition.sample(
            guest.name, memoryMiB: 256, firmware: try await guest.site.lab.guest().directBoot(options: ["apus.scatter=/dev/vda"]),
            disks: [VMDisk(name: "data", byteCount: ScatterGuest.byteCount, isThin: true)])
        let client = try guest.site.client(guest.node).waiting(.seconds(600))
        _ = try await client.createMachine(CreateMachineRequest(definition: definition, image: guest.source.name))
        _ = try await client.startMachine(guest.name)
    }

    private func restore(_ source: LabImage, at site: TestSite, expecting steps: ClosedRange<Int>) async throws {
        try await step("restore", "backup restore db --as stopped --stopped", at: site)
        let restored = try await ScatterGuest(source: source, site: site, name: VMName("stopped")).verify()
        #expect(steps.contains(restored))

        let live = try ScatterGuest(source: source, site: site, name: VMName("live"))
        try await step("live restore") {
            try await site.apus("backup restore db --as live")
            #expect(try await live.waitForRestart() == restored)
            try await requireEventually(within: 600, every: 500, "The live restore did not complete.") {
                try await site.client().machine(live.name).machine.origin == nil
            }
        }
        try await live.verifyRunning()
    }

    private func step(_ title: String, _ command: String, at site: TestSite) async throws {
        try await step(title) { try await site.apus(command, seconds: 600) }
    }

    private func step(_ title: String, _ body: () async throws -> Void) async throws {
        let start = ContinuousClock.now
        defer { print("    \(title): \(String(format: "%.1f", start.duration(to: .now) / .seconds(1))) s") }
        try await body()
    }

    /// Moves the state directory of each node to a file system of 256 MiB, which lasts until the node is powered off.
    private static func limitStateDirectories(of lab: Lab) async throws {
        for node in lab.nodes {
            try #require(node.signal(SIGSTOP, processesNamed: "apusd") > 0)
            let mount = "cd /var/lib/apus && mount -t tmpfs -o size=256m small /var/lib/apus && cp -a . /var/lib/apus"
            try #require(await node.exec(["sh", "-c", mount]).isSuccess)
            node.signal(SIGKILL, processesNamed: "apusd")
            try await node.waitForService(seconds: 120)
        }
    }
}
