import ClusterModel
import Foundation
import Lab
import Testing

@testable import ClusterTesting

/// Goal: a guest sees a new generation ID after each rollback, and the same ID otherwise.
/// Method: the Linux guest reads the ID from the address in its ACPI table, and counts the ACPI notifications.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .timeLimit(.minutes(30)))
struct GenerationIDLabTests {
    /// The table has the address of the device's page at offset 42. The page has the ID at offset 40.
    private static let readID =
        "a=$(od -An -tu4 -j42 -N4 /sys/firmware/acpi/tables/SSDT); echo $(devmem $((a+40)) 64; devmem $((a+48)) 64)"
    private static let countNotifications = "tr -cd 0-9 </sys/firmware/acpi/interrupts/gpe05"

    @Test("The guest's generation ID changes only when the VM is rolled back or copied")
    func lifecycle() async throws {
        try await TwoSites.run(hq: 2) { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let guest = try await sites.guest(1, type: .linux) { $0.disks[0].isThin = true }
            let first = try await verifiedID(of: guest, at: hq)
            #expect(try await hq.apus("vm show web1").contains(first.uuidString.lowercased()))
            let destination = guest.node(at: hq)?.name == ClusterStage.n1 ? ClusterStage.n2 : ClusterStage.n1
            try await hq.apus("vm migrate web1 --to \(destination)")
            #expect(try await verifiedID(of: guest, at: hq) == first)
            try await hq.apus("vm save web1")
            try await hq.apus("vm resume web1")
            #expect(try await verifiedID(of: guest, at: hq) == first)

            let notifications = try #require(Int(try await run(Self.countNotifications, in: guest, at: hq)))
            try await hq.apus("vm snapshot create web1 before --memory")
            try await hq.apus("vm snapshot revert web1 before --yes")
            let reverted = try await verifiedID(of: guest, at: hq)
            #expect(try await run(Self.countNotifications, in: guest, at: hq) == "\(notifications + 1)")
            try await hq.apus("vm snapshot delete web1 before --yes")
            try await hq.apus("vm clone web1 web2")
            let cloned = try await reportedID(of: "web2", at: hq)

            try await guest.replicate()
            try await hq.apus("vm migrate web1 --to dr/ --accept-loss recovery-points,failover")
            #expect(try await verifiedID(of: guest, at: dr) == reverted)
            try await dr.apus("vm restart web1 --force")
            try await guest.waitForWrites(at: dr)
            #expect(try await verifiedID(of: guest, at: dr) == reverted)

            try await dr.apus("vm stop web1 --force")
            try await dr.apus("replica sync web1")
            try await hq.apus("replica test web1")
            let tested = try await reportedID(of: "web1-test", at: hq)
            try await hq.apus("replica test web1 --stop")
            try await hq.apus("replica failover web1 --yes")
            try await guest.waitForWrites(at: hq)
            let all = [first, reverted, cloned, tested, try await verifiedID(of: guest, at: hq)]
            #expect(Set(all).count == all.count, "\(all)")
        }
    }

    private func reportedID(of name: String, at site: TestSite) async throws -> UUID {
        try #require(try await site.status(of: VMName(unchecked: name))?.generationID)
    }

    /// Returns the ID that the API reports, and expects the guest to see the same.
    private func verifiedID(of guest: SiteGuest, at site: TestSite, sourceLocation: SourceLocation = #_sourceLocation) async throws -> UUID
    {
        let id = try await reportedID(of: guest.name.rawValue, at: site)
        let bytes = withUnsafeBytes(of: id.uuid) { $0.map { String(format: "%02X", $0) } }
        // The guest reads two little-endian words from a GUID whose first three fields are little-endian.
        let positions: [[Int]] = [[6, 7, 4, 5, 0, 1, 2, 3], [15, 14, 13, 12, 11, 10, 9, 8]]
        let expected = positions.map { "0x" + $0.map { bytes[$0] }.joined() }.joined(separator: " ")
        #expect(try await run(Self.readID, in: guest, at: site) == expected, sourceLocation: sourceLocation)
        return id
    }

    private func run(_ command: String, in guest: SiteGuest, at site: TestSite) async throws -> String {
        let owner = try #require(try await site.status(of: guest.name)?.owner)
        return try await GuestMachine(site.stage, number: 1).run(command, on: owner)
    }
}
