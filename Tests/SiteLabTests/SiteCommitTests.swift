import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .timeLimit(.minutes(20)))
struct SiteCommitTests {
    @Test("The points of a failover survive writes, a migration and a node failure, until the move back commits it")
    func keptPoints() async throws {
        try await TwoSites.run(dr: 2) { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            // root stays thick, data is thin, and the replica of extra is converted. The failover converts big in place.
            let guest = try await sites.guest(1, type: .linux) {
                $0.disks += [VMDisk(name: "extra", byteCount: 16 << 20), VMDisk(name: "big", byteCount: 264 << 20)]
            }
            try await guest.write("old", at: hq)
            try await guest.replicate(every: "1h")
            _ = try await dr.client().call(Endpoints.convertDisks, guest.name, body: ConvertDisksRequest(isThin: true, disks: ["extra"]))
            try await guest.write("new", at: hq)
            try await hq.apus("replica sync web1")
            try await hq.powerOff()
            let points = try await guest.points(at: dr).map(\.id)
            let (old, new) = (try #require(points.first), try #require(points.last))

            #expect(try await dr.apus("replica failover web1 --point \(old) --yes").contains("apus replica commit"))
            try await guest.expect("old", at: dr)
            #expect(try await dr.status(of: guest.name)?.machine.definition.disks.last?.isThin == true)
            try await guest.write("bad", at: dr)
            let process = guest.processes(at: dr)
            try await dr.apus("replica failover web1 --point \(old) --yes")
            #expect(guest.processes(at: dr) == process, "A repeated command must not discard the guest's writes.")
            #expect(try await dr.attempt("cluster status").output.contains("not committed"))
            #expect(try await dr.attempt("vm snapshot delete web1 apus-failover --yes").errors.contains("replica commit"))

            let other = try dr.node(guest.node(at: dr)?.name.rawValue == "n1" ? "n2" : "n1").name
            try await dr.apus("vm migrate web1 --to \(other)")
            try await dr.stage.powerOff([other])
            try await guest.expect("bad", at: dr)
            #expect(try await guest.points(at: dr).map(\.id) == points)
            try await dr.apus("replica test web1 --point \(new)")
            let copy = try await dr.client().machine(VMName(unchecked: "web1-test")).machine.definition
            try await SiteGuest(sites: sites, name: copy.name, id: copy.id, address: guest.address).expect("new", at: dr)
            try await dr.apus("replica test web1 --stop")

            // Reverse replication must notice a switch.
            try await hq.powerOn()
            try #require(try await eventually(within: 60) { try await hq.status(of: guest.name)?.replication?.role == .superseded })
            try await hq.apus("replica failback web1")
            try await dr.apus("replica sync web1")
            #expect(try await dr.apus("replica failover web1 --point \(new) --yes").contains("loses all writes"))
            try await guest.waitForWrites(at: dr)
            try await dr.refuse("vm migrate web1 --to hq/", with: "apus replica commit web1")
            try await dr.apus("replica commit web1 --yes")
            try await dr.apus("vm migrate web1 --to hq/ --accept-loss recovery-points,failover")
            try await guest.expect("new", at: hq)
            try await hq.apus("replica sync web1")
            #expect(try await dr.client().machine(guest.name).uncommittedFailover == nil)
            #expect(try await Set(guest.points(at: dr).map(\.id)).isDisjoint(with: points))
        }
    }
}
