import ClusterAPI
import ClusterModel
import Lab
import NodeClient

extension Bench {
    /// Network rates of one guest with 1,000 firewall rules, of which only the last one matches, and without a firewall.
    func firewallLoad(_ benchmark: Benchmark) async throws -> [Row] {
        let (client, vm, name) = (try apus.client("n1"), try VMName(GuestShape.name), try RuleSetName("bench"))
        let texts = (1..<1_000).map { "in accept tcp port \(10_000 + $0) from 198.18.\($0 / 256).\($0 % 256)" } + ["in accept tcp"]
        let rules = texts.compactMap { FirewallRule($0) }
        guard rules.count == 1_000 else { throw BenchError("Only \(rules.count) of the 1,000 firewall rules are valid.") }
        try await client.call(Endpoints.setRuleSet, body: FirewallRuleSet(name: name, rules: rules))

        func rates(isFiltered: Bool) async throws -> [String: Double] {
            try await apus.run(["vm", "set", GuestShape.name, "ruleSets.net0=\(isFiltered ? name.rawValue : "none")"])
            try await waitUntil("the firewall is \(isFiltered ? "loaded" : "removed")") {
                try await apus.lab.node("n1").member.check(["nft", "list", "tables"]).contains("apus-fw-") == isFiltered
            }
            let rates = try await LoadMetric.rates(of: LoadMetric.network, in: apus.lab)
            let counters = try await client.call(Endpoints.vmFirewall, vm).adapters.flatMap(\.counters)
            guard !isFiltered || counters.contains(where: { $0.entry.rule == rules.last && $0.packets ?? 0 > 0 }) else {
                throw BenchError("The traffic did not pass the last firewall rule.")
            }
            return rates
        }
        var sampler = LoadMetric.sampler(of: LoadMetric.network, for: benchmark, progress: progress)
        for count in plan(benchmark).boots {
            try await apus.withGuest(GuestShape(memoryMiB: 512, dirty: nil, servesLoad: true)) {
                // In the first pass, TCG translates the guest's code.
                _ = try await rates(isFiltered: false)
                try await sampler.measure(count, ours: { try await rates(isFiltered: true) }, peer: { try await rates(isFiltered: false) })
            }
        }
        try await client.call(Endpoints.removeRuleSet, name)
        return try LoadMetric.network.map { metric in
            try Row(
                "firewall-\(metric.name)", unit: metric.unit, better: .higher, peer: "no firewall",
                pairs: sampler.pairs.map { $0.value { $0[metric.key] ?? 0 } }, goal: .ratioAtLeast(0.9))
        }
    }
}
