import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: a filtered VM runs at the second site only with its rules, also from a recovery point that is older than they are.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .timeLimit(.minutes(20)))
struct SiteFirewallTests {
    @Test("A missing rule set prevents a move, a test and a failover, until the second site has it")
    func missingRuleSet() async throws {
        try await TwoSites.run { sites in
            let (hq, dr) = (sites.hq, sites.dr)
            let guest = try await sites.guest(1) { $0.tags = [MachineTag(unchecked: "dmz")] }
            try await guest.replicate(every: "1h")
            let old = try #require(await guest.points(at: dr).last).id

            // The definition of the VM does not change.
            var set = FirewallRuleSet(name: try RuleSetName("public"), tags: [MachineTag(unchecked: "dmz")])
            set.rules = [try #require(FirewallRule("in accept tcp port 4242"))]
            try await hq.client().call(Endpoints.setRuleSet, body: set)
            try await hq.apus("replica sync web1")
            let missing = "needs the firewall rule set public"
            try await hq.refuse("vm migrate web1 --to dr/", with: missing)
            try await dr.refuse("replica test web1 --force", with: missing)
            try await requireEventually(within: 120, every: 1_000) {
                try await dr.attempt("cluster protection --json").output.contains(missing)
            }
            // The primary site learns only whether the VM could start.
            try await requireEventually(within: 120, every: 1_000) {
                try await hq.attempt("cluster protection --json").output.contains("Site dr could not start the VM")
            }
            try await hq.powerOff()
            try await dr.refuse("replica failover web1 --point \(old) --yes", with: missing)
            #expect(guest.processes(at: dr).isEmpty)

            set.tags = []
            try await dr.client().call(Endpoints.setRuleSet, body: set)
            try await dr.apus("replica failover web1 --point \(old) --yes")
            try await guest.waitForWrites(at: dr)
            let status = try await dr.client().call(Endpoints.vmFirewall, guest.name)
            let loaded = status.adapters.flatMap(\.counters).filter { $0.entry.ruleSet == set.name && $0.packets != nil }
            #expect(status.problem == nil && loaded.map(\.entry.rule) == set.rules, "\(status)")
        }
    }
}
