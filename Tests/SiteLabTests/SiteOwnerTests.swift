import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

@Suite("Ownership after replication has stopped", .serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct SiteOwnerTests {
    @Test("A restored or recreated VM does not start beside the VM that the other site has taken over", .timeLimit(.minutes(14)))
    func restoredVM() async throws {
        let repository = TemporaryPath("owner")
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let guest = try await sites.guest(1, starts: false) { $0.firmware = .bios }
            let original = try await hq.client().machine(guest.name).machine.definition
            try await hq.apus("backup add nightly web1 --to \(repository) --no-verify")
            try await hq.apus("backup run nightly")
            try await guest.replicate(every: "1h")
            try await dr.apus("replica failover web1 --yes")
            try #require(try await eventually(within: 60) { try await hq.status(of: guest.name)?.replication?.role == .superseded })
            // Otherwise, dr would create a new replica with the name.
            try await dr.apus("replica remove web1")
            try await hq.apus("vm delete web1 --yes --purge")

            #expect(try await hq.attempt("backup restore web1").errors.contains("Site dr runs the VM web1"))
            #expect(try await hq.status(of: guest.name) == nil)
            try await hq.apus("backup restore web1 --as copy")
            let copy = try await hq.client().machine(VMName(unchecked: "copy")).machine.definition
            #expect(copy.id != original.id && copy.interfaces[0].mac != original.interfaces[0].mac)

            var recreated = original
            recreated.id = UUID()
            _ = try await hq.client().createMachine(CreateMachineRequest(definition: recreated))
            #expect(try await hq.attempt("vm start web1").errors.contains("Site dr runs the VM web1"))
            try await hq.apus("replica remove web1 --force")
            try await hq.apus("vm start web1")
        }
    }

    @Test("A stale replica does not run beside its VM, and a deleted superseded VM can be undeleted", .timeLimit(.minutes(14)))
    func staleReplica() async throws {
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let guest = try await sites.guest(1, starts: false) { $0.firmware = .bios }
            try await guest.replicate(every: "1h")
            try await hq.apus("vm start web1")
            try await hq.apus("replica remove web1")
            try #require(try await eventually(within: 60) { try await dr.status(of: guest.name)?.replication?.isStale == true })
            #expect(try await dr.apus("replica list").contains(/web1 +replica +hq +n1 +stale/))
            #expect(try await dr.apus("cluster status").matches(of: /no longer replicates/).count == 1)
            let metrics = try await dr.node().exec(["curl", "-s", "--unix-socket", "/run/apus/apusd.sock", "http://node/metrics"]).output
            #expect(metrics.contains(/apus_replication_stale\{machine="web1".*\} 1/))
            #expect(try await dr.attempt("replica failover web1 --yes").errors.contains("Site hq runs web1"))
            let all = try await dr.attempt("replica failover --all --yes")
            #expect((all.output + all.errors).contains("skipped") && guest.node(at: dr) == nil)

            try await dr.apus("replica failover web1 --yes --force")
            #expect(try await hq.attempt("replica add web1 --to dr").errors.contains("Decide which copy to keep"))
            #expect(guest.node(at: hq) != nil && guest.node(at: dr) != nil)
            try await hq.apus("vm stop web1 --force")
            #expect(try await hq.attempt("vm start web1").errors.contains("Site dr took over web1"))
            try await hq.apus("replica add web1 --to dr --every 1h")
            try #require(try await eventually(within: 60) { try await hq.status(of: guest.name)?.replication?.role == .superseded })

            try await hq.apus("vm delete web1 --yes")
            #expect(try await dr.attempt("replica sync web1").errors.contains("apus vm restore"))
            try await hq.apus("vm restore web1")
            try await hq.apus("replica failback web1")
            try await dr.apus("replica sync web1")
            #expect(try await guest.points(at: hq).contains { $0.isPinned })
        }
    }
}
