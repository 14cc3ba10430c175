import ClusterModel
import Foundation
import Lab
import Testing

@testable import ClusterTesting

/// Goal: encryption, firewall rules and dynamic memory stay in effect together, wherever a VM runs.
///
/// Method: after each step, the test reads the guest's data, searches the volumes for it, connects to an open and a closed port, and fills
/// the node until the guest is near its minimum.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection), .timeLimit(.minutes(30)))
struct CombinedFeatureTests {
    @Test("A VM with encryption, firewall rules and dynamic memory migrates, fails over, is restored, and fails over to a second site")
    func lifecycle() async throws {
        try await TwoSites.run(hq: 2, prepare: CombinedGuest.limitMemory) { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            var vm = try await CombinedGuest(in: sites)
            let guest = vm.guest
            try await vm.verify("start", on: "n1", at: hq)

            // Neither the migration nor the failover finds a node with the VM's maximum. A migration leaves 128 MiB to the host.
            try await vm.fill("n2", with: "neighbor", sparing: 160, at: hq)
            try await guest.withTCPConnection { try await hq.apus("vm migrate web1 --to n2") }
            try await hq.apus("vm stop neighbor --force")
            try await vm.verify("migration", on: "n2", at: hq, hasBooted: false)

            try await hq.node("n2").powerOff()
            try await vm.verify("failover", on: "n1", at: hq)
            try await hq.powerOn()

            let repository = try TemporaryPath.directory("combined", in: "/tmp")
            defer { withExtendedLifetime(repository) {} }
            try await hq.apus("backup add nightly web1 --to \(repository.path)/backups --no-verify")
            try await hq.apus("vm backup web1")
            try await hq.apus("vm stop web1 --force")
            try await hq.apus("vm delete web1 --yes --purge")
            try await hq.apus("backup restore web1 --stopped")
            // A restored VM needs its maximum until its balloon has passed the test again.
            try await hq.apus("vm stop \(CombinedGuest.filler(on: "n1")) --force")
            try await hq.apus("vm start web1 --on n1")
            try await vm.verify("restore", on: "n1", at: hq)

            try await guest.replicate(every: "1h")
            try await hq.powerOff()
            try await dr.apus("replica failover web1 --yes")
            try await vm.verify("site-failover", on: "n1", at: dr)

            // The probes can fail: they find the data after a decryption, and reach the closed port after a rule has opened it.
            try await dr.apus("replica commit web1 --yes")
            try await dr.apus("vm decrypt web1 --yes")
            #expect(try await dr.lab.volumeContains(CombinedGuest.marker))
            try await dr.apus("vm firewall add web1 in accept tcp port \(CombinedGuest.closedPort)")
            try await expectEventually(within: 60) { try await vm.accepts(port: CombinedGuest.closedPort, at: dr) }
        }
    }
}
