import ClusterModel
import Foundation
import Lab
import Testing

@testable import ClusterTesting

/// Goal: a VM gets consistent recovery points during each bulk copy, and the copy keeps its own instant.
/// Method: a pause point holds the copy while the guest writes and replication runs.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct SiteConcurrencyTests {
    @Test("Replication continues during backups, clones, disk moves, zeroing and conversions", .timeLimit(.minutes(15)))
    func bulkCopies() async throws {
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let repository = TemporaryPath("concurrent", in: "/tmp")
            try await hq.lab.makeVolume(lun: 3, label: "csv2")
            try await dr.apus("site set hq --volume csv1=csv1 --volume csv2=csv1")
            let guest = try await sites.guest(1)
            try await guest.replicate(every: "1h")

            /// Returns the records among which the instant of the copy must be.
            @discardableResult
            func replicate(during command: String, at point: String) async throws -> ClosedRange<UInt64> {
                let first = guest.lastRecord(at: hq)
                var last = first
                try await hold(command, at: point, in: hq) {
                    last = try await guest.waitForWrites(at: hq)
                    for _ in 0..<2 {
                        let written = try await guest.waitForWrites(at: hq)
                        try await hq.apus("replica sync web1")
                        #expect(try await guest.verifyDisks(at: dr).last >= written, "\(command)")
                    }
                }
                return first...max(first, last)
            }

            try await hq.apus("backup add nightly web1 --to \(repository) --no-verify")
            var records = try await replicate(during: "backup run nightly", at: "backup-exported")
            try await hq.apus("backup restore web1 --as restored --stopped")
            var journal = try await SiteJournal.read(VMName(unchecked: "restored"), at: hq)
            #expect(journal.good && records.contains(journal.last), "\(records): \(journal)")

            records = try await replicate(during: "vm backup web1 /var/lib/apus", at: "disks-copying")
            let directory = try hq.node().stateFolder
            journal = try await JournalReport.read(
                striped: ["root", "data"].map { "\(directory)/web1-\($0).img" }, offset: LabGuest.journalOffset, byteCount: 2 << 20,
                tools: hq.lab.tools)
            #expect(journal.good && records.contains(journal.last), "\(records): \(journal)")

            records = try await replicate(during: "vm clone web1 cloned --volume csv2", at: "disks-copying")
            journal = try await SiteJournal.read(VMName(unchecked: "cloned"), at: hq)
            #expect(journal.good && records.contains(journal.last), "\(records): \(journal)")

            try await replicate(during: "vm move-disks web1 csv2", at: "disks-copying")
            try await replicate(during: "vm set web1 disk.root=32M", at: "disks-zeroing")

            try await hq.apus("vm stop web1")
            let last = try await guest.verifyDisks(at: hq).last
            try await hold("vm convert-disks web1 thin", at: "disk-copied", in: hq) {
                try await hq.apus("replica sync web1")
                #expect(try await guest.verifyDisks(at: dr).last == last)
            }
            try await hq.apus("replica sync web1")
            for site in sites.all { #expect(try await guest.verifyDisks(at: site).last == last) }
        }
    }

    /// Runs `body` while a command waits at a pause point, and then lets the command complete.
    private func hold(_ command: String, at point: String, in site: TestSite, _ body: () async throws -> Void) async throws {
        let held = try site.node().hold(point)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                try await site.apus(command)
                // A pause point expires, so replication that waited for the copy would also succeed.
                #expect(held.isReleased, "`\(command)` ended before the replication")
            }
            let isHeld = try await eventually(within: 120) { try held.isReached }
            if isHeld { try await body() }
            try held.release()
            try await group.waitForAll()
            try #require(isHeld, "`\(command)` did not reach \(point)")
        }
    }
}
