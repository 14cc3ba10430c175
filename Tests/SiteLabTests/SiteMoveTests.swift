import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct SiteMoveTests {
    @Test("A replicated VM moves live to the other site and back, with all writes and its TCP connection")
    func thereAndBack() async throws {
        try await TwoSites.run(dr: 2) { sites in
            let guest = try await sites.guest(1, type: .linux)
            try await guest.replicate()
            let plan: MigrationPlan = try await sites.hq.json("vm migrate web1 --to dr/n2 --plan --max-downtime 5s")
            #expect(plan.memoryBytes > 0 && plan.linkBytesPerSecond > 0 && plan.summary.contains("--restart"))
            #expect(try await sites.hq.attempt("vm migrate web1 --to dr/n9").errors.contains("no active node n9"))
            #expect(try await sites.dr.attempt("vm migrate web1 --to hq/").errors.contains("Only a primary can move"))
            try await guest.withTCPConnection {
                try await guest.withSingleInstance {
                    for (node, delay) in [("n1", 0), ("n2", 10)] {
                        try await sites.link.delay(milliseconds: delay)
                        try await guest.move(from: sites.hq, to: sites.dr, node: node)
                        #expect(guest.node(at: sites.dr)?.name.rawValue == node)
                        let written = try await guest.waitForWrites(at: sites.dr)
                        try await sites.dr.apus("replica sync web1")
                        if node == "n1" { #expect(try await guest.verifyPoint(at: sites.hq).last >= written) }
                        let summary = try await guest.move(from: sites.dr, to: sites.hq, options: "--bandwidth 100Mbit")
                        #expect(summary.contains(/Uncompressed .*, [1-8]\d% was sent/), "\(summary)")
                    }
                }
            }
            try await guest.expectJournal(at: sites.hq, boots: 1)
            try await guest.waitForPoint(at: sites.dr)
        }
    }

    @Test("A power-off cancels a move whose disk copy would take minutes")
    func powerOff() async throws {
        try await TwoSites.run { sites in
            let guest = try await sites.guest(1, type: .linux)
            try await sites.hq.apus("replica add web1 --to dr --bandwidth 1Mbit")
            try await sites.hq.apus("vm migrate web1 --to dr/ --detach --accept-loss recovery-points")
            try await sites.hq.apus("vm stop web1 --force")
            #expect(try await sites.hq.status(of: guest.name)?.state == .stopped)
            try await sites.hq.apus("vm start web1")
            try await guest.waitForWrites(at: sites.hq)
        }
    }

    @Test("A VM without a replica moves live, and its source copy is deleted")
    func withoutReplica() async throws {
        try await TwoSites.run { sites in
            let guest = try await sites.guest(1)
            for (grant, reason) in [("--quota 10M", "quota"), ("--quota 6G --volume csv1= --volume other=csv1", "no mapping")] {
                try await sites.dr.apus("site set hq \(grant)")
                let errors = try await sites.hq.attempt("vm migrate web1 --to dr/ --plan").errors
                #expect(errors.contains(reason))
            }
            try await sites.dr.apus("site set hq --volume csv1=csv1")
            try await guest.holdMove(at: "site-stopped") { try await sites.hq.apus("vm migrate web1 --cancel") }
            try await guest.waitForWrites(at: sites.hq)
            try await guest.waitUntilOnly(at: sites.hq)
            for (source, destination) in [(sites.hq, sites.dr), (sites.dr, sites.hq)] {
                try await guest.move(from: source, to: destination)
                try await guest.waitUntilOnly(at: destination)
                #expect(try await source.apus("vm list --deleted").contains("web1"))
            }
            try await guest.expectJournal(at: sites.hq, boots: 1)
        }
    }

    @Test("A thin disk grows at the destination while its QEMU waits for the memory")
    func growingDisk() async throws {
        try await TwoSites.run { sites in
            let guest = try await sites.guest(1, type: .linux) { $0.disks.append(VMDisk(name: "bulk", byteCount: 1 << 30, isThin: true)) }
            try await guest.replicate()
            try await guest.run("yes apus | head -c 1048576 >/mib; for i in $(seq 220); do cat /mib; done >/dev/vdc", at: sites.hq)
            try await guest.waitForPoint(at: sites.dr, within: 600)
            var before: UInt64 = 0
            try await guest.holdMove(at: "site-prepared", options: "--bandwidth 100Mbit") {
                before = try #require(try await sites.dr.status(of: guest.name)).machine.room(of: "bulk")
                try await guest.run("dd if=/dev/vdc of=/dev/vdc bs=1M count=60 seek=220 iflag=direct oflag=direct", at: sites.hq)
            }
            #expect(try #require(try await sites.dr.status(of: guest.name)).machine.room(of: "bulk") > before)
            try await guest.run("dd if=/dev/vdc bs=1M skip=279 count=1 iflag=direct | grep -q apus", at: sites.dr)
            try await guest.expectJournal(at: sites.dr, boots: 1)
        }
    }

    @Test("VMs with UEFI, cloud-init and a TPM move live, and a paused or saved VM is rejected")
    func firmware() async throws {
        try await TwoSites.run { sites in
            let guest = try await sites.guest(1, type: .linux, firmware: .uefi) { $0.cloudInit = CloudInit() }
            try await guest.move(from: sites.hq, to: sites.dr)
            try await guest.expectJournal(at: sites.dr, boots: 1)
            for (command, reason) in [("pause", "is paused"), ("save", "has a saved state")] {
                try await sites.dr.apus("vm \(command) web1")
                #expect(try await sites.dr.attempt("vm migrate web1 --to hq/").errors.contains(reason))
            }
            // Secure Boot rejects the test guest, so only the firmware runs.
            let trusted = try await sites.guest(2, starts: false) { ($0.firmware, $0.guest) = (.uefi, .windows) }
            try await sites.hq.apus("vm start web2")
            try await trusted.replicate()
            for (source, destination) in [(sites.hq, sites.dr), (sites.dr, sites.hq)] {
                try await source.apus("vm migrate web2 --to \(destination.name)/ --accept-loss recovery-points")
                #expect(try await destination.status(of: trusted.name)?.state == .running)
                try await destination.apus("replica sync web2")
            }
        }
    }

    @Test("--restart shuts the guest down and boots it at the other site, and a stopped VM stays stopped")
    func offline() async throws {
        try await TwoSites.run { sites in
            let guest = try await sites.guest(1)
            try await guest.replicate()
            try await guest.holdMove(at: "site-sent", options: "--restart") { try await sites.hq.apus("vm migrate web1 --cancel") }
            try await guest.waitForWrites(at: sites.hq)
            try await guest.move(from: sites.hq, to: sites.dr, options: "--restart")
            try await sites.dr.apus("vm stop web1 --force")
            let journal = try await guest.verifyDisks(at: sites.dr)
            #expect(journal.boots == 3)
            try await sites.dr.apus("vm migrate web1 --to hq/ --accept-loss recovery-points")
            #expect(try await sites.hq.status(of: guest.name)?.state == .stopped)
            #expect(try await guest.verifyDisks(at: sites.hq).last == journal.last)
        }
    }
}

extension SiteGuest {
    /// A move deletes the recovery points at its destination, which can have a single node.
    private static let consent = "--accept-loss recovery-points,failover"

    /// Moves the running VM, and waits until it writes at the destination.
    @discardableResult
    func move(from source: TestSite, to destination: TestSite, node: String = "", options: String = "") async throws -> String {
        let summary = try await source.apus("vm migrate \(name) --to \(destination.name)/\(node) \(Self.consent) \(options)")
        print(summary)
        #expect(processes(at: source).isEmpty)
        try await waitForWrites(at: destination)
        return summary
    }

    /// Starts a move between the nodes n1, runs `body` while the move waits at a pause point, and waits for the command to end.
    func holdMove(at point: String, from site: TestSite? = nil, options: String = "", _ body: () async throws -> Void) async throws {
        let source = site ?? sites.hq
        let destination = source.name == "hq" ? sites.dr : sites.hq
        let held = try (point == "site-acquired" ? destination : source).node("n1").hold(point)
        let command = try source.start("vm migrate \(name) --to \(destination.name)/n1 \(Self.consent) \(options)", on: "n1")
        guard try await eventually(within: 120, every: 50, { try held.isReached }) else {
            throw Unexpected("The move did not reach \(point): \(try await command.result().errors)")
        }
        try await body()
        try held.release()
        print("    \(try await command.result().errors.split(separator: "\n").last ?? "")")
    }

    /// Verifies that the disks have every write that the guest has reported.
    func expectJournal(at site: TestSite, boots: Int) async throws {
        let written = try await waitForWrites(at: site)
        let journal = try await verifyDisks(at: site)
        #expect(journal.last >= written && journal.boots == boots, "\(journal)")
    }

    /// Runs a shell command on the serial console of a Linux guest, and waits for its success.
    func run(_ command: String, at site: TestSite) async throws {
        let console = GuestConsole(try #require(node(at: site)).folder(of: name) + "/serial.log")
        let (channel, mark) = (try await site.client().openChannel(.serial, of: name, isPassedOn: false), UUID().uuidString.prefix(6))
        try await channel.send(Array("\(command); echo \(mark)=$?\n".utf8))
        let succeeded = try await eventually(within: 180, every: 200) { console.text.contains("\(mark)=0") }
        await channel.close()
        try #require(succeeded, "\(command)")
    }

    /// Waits until the VM exists only at one site, without replication.
    fileprivate func waitUntilOnly(at site: TestSite) async throws {
        let other = site.name == "hq" ? sites.dr : sites.hq
        try await requireEventually(within: 60, every: 500, "The temporary replication of \(name) was not removed.") {
            try await other.status(of: name) == nil ? try await site.json("replica list", as: [ReplicaStatus].self).isEmpty : false
        }
    }
}
