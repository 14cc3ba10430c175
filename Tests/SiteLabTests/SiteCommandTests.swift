import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

@Suite("The apus replica commands", .enabled(if: geteuid() == 0, "The lab needs root."))
struct SiteCommandTests {
    @Test("A tag rule replicates a later VM, both sites warn about a cut link, and each site removes its part", .timeLimit(.minutes(14)))
    func lifecycle() async throws {
        try await TwoSites.run(hq: 2) { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            try await hq.apus("replica add --tag shop --to dr --every 5s --bandwidth 80Mbit")
            let guest = try await sites.guest(1, starts: false) { $0.tags = [MachineTag(unchecked: "shop")] }
            try await guest.waitForPoint(at: dr)
            // n2 forwards these requests to the owner.
            #expect(try await hq.apus("replica add web1 --keep 2d", on: "n2").contains("every 5 s at up to 80 Mbit/s"))
            try await hq.apus("replica sync web1", on: "n2")
            #expect(try await hq.apus("replica list", on: "n2").contains(/web1 +primary +dr +n1 +ok/))
            #expect(try await dr.apus("vm list").contains("replica from hq"))
            #expect(try await dr.client().call(Endpoints.export).isEmpty)
            let point = try #require(try await guest.points(at: hq).last)
            await #expect(throws: APIError.self) { try await dr.client().call(Endpoints.deleteRecoveryPoint, guest.name, point.id) }
            #expect(try await hq.attempt("replica remove web1").errors.contains("--tag shop"))
            #expect(try await dr.attempt("replica sync web1").errors.contains("at site hq"))

            try await sites.link.cut()
            for site in sites.all { try await expectWarning(true, at: site) }
            try await sites.link.restore()
            for site in sites.all { try await expectWarning(false, at: site) }

            try await hq.apus("replica remove --tag shop")
            #expect(try await hq.client().call(Endpoints.replicas).isEmpty)
            // Removing a rule keeps the replicas with its tag.
            try await dr.apus("replica add --tag shop --to hq")
            try await dr.apus("replica remove --tag shop --yes")
            #expect(try await !guest.points(at: dr).isEmpty)
            try await dr.apus("replica remove web1 --yes")
            #expect(try await dr.status(of: guest.name) == nil)
            try await dr.apus("vm restore web1")
            #expect(try await !guest.points(at: dr).isEmpty)
            try await dr.apus("replica remove web1 --yes --purge")
            #expect(try await dr.client().call(Endpoints.deletedMachines).isEmpty)
        }
    }

    private func expectWarning(_ isLate: Bool, at site: TestSite) async throws {
        let client = try site.client()
        let hasChanged = try await eventually(within: 180, every: 2_000) {
            try await client.machines().first?.replication?.isLate == isLate
        }
        let list = try await site.apus("replica list")
        try #require(hasChanged, "\(site.name): \(list)")
        #expect(try await site.apus("cluster status").contains("Replication of web1") == isLate)
        #expect(try await site.apus("events").contains(isLate ? "web1 is late" : "web1 has caught up"))
        let metrics = try await site.node().exec(["curl", "-s", "--unix-socket", "/run/apus/apusd.sock", "http://node/metrics"]).output
        #expect(metrics.firstMatch(of: /apus_replication_late\{machine="web1".*\} (\d)/)?.1 == (isLate ? "1" : "0"))
    }
}
