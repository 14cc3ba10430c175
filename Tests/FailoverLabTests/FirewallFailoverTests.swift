import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: the firewall fails closed. The VM `web` has a firewall, runs on n1 and prefers n2, whose `nft` does not work.
@Suite("A node that cannot load firewall rules", .serialized, .enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct FirewallFailoverTests {
    private let breakNft = "mount --bind /bin/false /usr/sbin/nft"

    @Test("It is no migration or failover target, and the protection status shows it", .timeLimit(.minutes(15)))
    func brokenNode() async throws {
        try await ShellLab.with(in: "/var/lib/apus", csvGiB: 1, nodes: 3) { shell in
            func setRules(_ rule: String) async throws {
                let set = FirewallRuleSet(
                    name: try RuleSetName("base"), tags: [try MachineTag("web")], rules: [try #require(FirewallRule(rule))])
                _ = try await shell.client.call(Endpoints.setRuleSet, body: set)
            }
            try await shell.run(
                """
                printf 'name: web\\ntags: [web]\\nmemory: 64 MiB\\ndisks: [{ name: root, size: 8 MiB }]\\nnetworks: [{ name: lan, bridge: br0 }]\\n' >web.yaml
                apus vm create web.yaml; apus vm start web --on n1; apus vm set web prefer=n1,n2 owners=n1,n2
                """)
            try await shell.wait(for: "protected, restarts on n2", command: "apus vm show web")
            try await shell.run(breakNft, on: 1)
            try await setRules("in accept tcp port 22")
            try await shell.wait(for: "dport 22", command: "nft list ruleset")

            // The node may not have run its trial yet. Then the load itself rejects the migration.
            let refusal = try await shell.run("apus vm migrate web --to n2 2>&1", succeeds: false)
            #expect(refusal.contains(/n2 cannot load .*(firewall rules|sender filter)/), "\(refusal)")
            try await shell.wait(for: "n2 cannot load VM firewall rules", "exit 2")
            #expect(try await shell.run("apus vm migrate web --to n2 2>&1", succeeds: false).contains("cannot load VM firewall rules"))
            try await shell.run("apus vm set web owners=n1,n2,n3")
            try await shell.wait(for: "restarts on n3", command: "apus vm show web")

            // A failed reload on the owner keeps the VM and its previous rules.
            try await shell.run(breakNft)
            try await setRules("in accept tcp port 443")
            try await shell.wait(for: "n1 cannot load the current firewall rules of web")
            #expect(try await shell.client.call(Endpoints.vmFirewall, VMName("web")).problem?.contains("nft failed") == true)

            // The default filters also fail closed: at a start, and for a new adapter.
            try await shell.run("sed '/^tags/d; s/name: web/name: plain/' web.yaml >plain.yaml; apus vm create plain.yaml")
            for command in ["apus vm start plain --on n1", "apus vm set web network.second=br0"] {
                let output = try await shell.run("\(command) 2>&1", succeeds: false)
                #expect(output.contains(/n1 cannot load .*(firewall rules|sender filter)/), "\(output)")
            }
            let (web, plain) = (try await shell.client.machine(VMName("web")), try await shell.client.machine(VMName("plain")))
            #expect(web.machine.definition.interfaces.map(\.isGuarded) == [true] && plain.processID == nil)
            try await shell.run("umount /usr/sbin/nft")
            try await shell.wait(for: "dport 443", command: "nft list ruleset")

            try await shell.lab.nodes[0].powerOff()
            try await shell.expectRunningVM(on: shell.lab.nodes[2])
            #expect(try await shell.run("nft list ruleset", on: 2).contains("dport 443"))
        }
    }
}
