import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import Testing

/// The VM `vm1` has the tag `web` and the adapters `lan` and `wan`. It runs on node1.
@Suite("Firewall rule sets")
struct FirewallStateTests {
    private static let tag = MachineTag(unchecked: "web")
    private let name = VMName(unchecked: "vm1")
    private var cluster: ProtectedCluster
    private var state: ClusterState { cluster.state }
    private var sets: [RuleSetName: FirewallRuleSet] { state.ruleSets ?? [:] }
    private var vm: VMDefinition {
        get { state.machines[name]?.machine.definition ?? StateFixture.machine("missing").definition }
        set { cluster.state.machines[name]?.machine.definition = newValue }
    }

    init() throws {
        cluster = try ProtectedCluster(nodes: 3)
        cluster.state.level = ClusterCoding.oldestSupportedLevel
        for id in cluster.facts.keys { cluster.facts[id]?.bridges = ["br0"] }
        vm.interfaces = ["lan", "wan"].map { VMInterface(name: $0, mac: .derived(machine: vm.id, adapter: $0), bridge: "br0") }
        vm.tags = [Self.tag]
    }

    /// The events of all rule set commands.
    static func events() throws -> [ClusterEvent] {
        var state = try Self().state
        let set = try ruleSet("web", "in accept")
        try run([.setRuleSet(ruleSet: set), .removeRuleSet(name: set.name)], &state)
        return state.history
    }

    private static func ruleSet(_ name: String, _ rules: String..., priority: Int = 100, tagged: Bool = true) throws -> FirewallRuleSet {
        FirewallRuleSet(
            name: RuleSetName(unchecked: name), tags: tagged ? [tag] : [], priority: priority,
            rules: try rules.map { try #require(FirewallRule($0)) })
    }

    @discardableResult
    private mutating func add(_ set: FirewallRuleSet) throws -> RuleSetName {
        try cluster.commit(.setRuleSet(ruleSet: set))
        return set.name
    }

    /// The origin and the action of the rule for a TCP connection through `lan`.
    private func verdict(_ definition: VMDefinition, port: UInt16, _ direction: FirewallDirection = .inbound) throws -> String {
        let address = try #require(IPNetwork("192.0.2.1"))
        let packet = FirewallPacket(direction: direction, ipProtocol: IPProtocol.tcp, source: address, destination: address, port: port)
        guard let entry = definition.firewalls(with: sets).first(where: { $0.adapter == "lan" })?.match(packet) else { return "unfiltered" }
        return "\(entry.ruleSet?.rawValue ?? entry.origin.rawValue) \(entry.position) \(entry.rule.action)"
    }

    // MARK: Evaluation

    @Test("Rule sets come first, by priority and name, then the adapter's rules, then its policy")
    mutating func order() throws {
        #expect(try verdict(vm, port: 1) == "unfiltered")
        try add(Self.ruleSet("b", "in drop tcp port 1-3"))
        try add(Self.ruleSet("a", "out drop udp", "in accept tcp port 1-2"))
        vm.interfaces[0].ruleSets = [try add(Self.ruleSet("z", "in drop tcp port 1", priority: 5, tagged: false))]
        try add(Self.ruleSet("unused", "in accept", priority: 0, tagged: false))
        vm.interfaces[0].rules = [try #require(FirewallRule("in accept tcp port 1-4"))]
        #expect(
            try (1...5).map { try verdict(vm, port: $0) } == ["z 1 drop", "a 2 accept", "b 1 drop", "adapter 1 accept", "policy 0 drop"])
        #expect(try verdict(vm, port: 1, .outbound) == "policy 0 accept")
        #expect(vm.firewalls(with: sets).map { Set($0.entries.compactMap(\.ruleSet?.rawValue)) } == [["a", "b", "z"], ["a", "b"]])
    }

    @Test("A closed adapter can be a DHCP client and an IPv6 host, but not a server or a router")
    mutating func builtIn() throws {
        vm.interfaces[0].outboundPolicy = .drop
        let firewall = try #require(vm.firewalls(with: [:]).first)
        let (four, six) = try (#require(IPNetwork("192.0.2.1")), #require(IPNetwork("fe80::1")))
        for direction in FirewallDirection.allCases {
            let offer = FirewallPacket(direction: direction, ipProtocol: 17, source: four, destination: four, sourcePort: 67, port: 68)
            let advertisement = FirewallPacket(direction: direction, ipProtocol: 58, source: six, destination: six, icmpType: 134)
            #expect([offer, advertisement].allSatisfy { firewall.match($0).rule.action == (direction == .inbound ? .accept : .drop) })
        }
    }

    // MARK: The log

    @Test("A cluster that does not use the firewall stores nothing new")
    mutating func level() throws {
        let set = try Self.ruleSet("web", "in accept tcp port 22")
        let stored = String(decoding: try ClusterCoding.bytes(of: state), as: UTF8.self)
        #expect(!stored.contains("\"rule") && !stored.contains("boundPolicy"))
        try add(set)
        #expect(try ClusterCoding.state(from: ClusterCoding.bytes(of: state)) == state)
        #expect(ClusterBackup(of: state)?.ruleSets == [set])
    }

    @Test("A set that an adapter names cannot be removed, and the limits hold")
    mutating func refusals() throws {
        var set = try Self.ruleSet("web", "in accept")
        #expect(state.rejection(of: .removeRuleSet(name: set.name)).contains("does not exist"))
        try add(set)
        #expect(state.rejection(of: .removeRuleSet(name: set.name)) == "accepted")
        var planned = vm
        planned.interfaces[1].ruleSets = [set.name]
        cluster.state.machines[name]?.planned = planned
        #expect(state.rejection(of: .removeRuleSet(name: set.name)).contains("vm1 uses it"))
        set.rules = Array(repeating: set.rules[0], count: 2_001)
        #expect(state.rejection(of: .setRuleSet(ruleSet: set)).contains("The maximum is 2000"))
        let long = try #require(FirewallRule("in accept tcp port 10000" + String(repeating: ",10000", count: 63)))
        set.rules = Array(repeating: long, count: 700)
        try add(set)
        set.name = RuleSetName(unchecked: "second")
        #expect(state.rejection(of: .setRuleSet(ruleSet: set)).contains("512 KiB"))
    }

    @Test("A missing set blocks the start, drops everything, and is a protection problem")
    mutating func missingSet() throws {
        let (set, old) = (try Self.ruleSet("web", "in accept"), vm)
        vm.interfaces[0].ruleSets = [set.name]
        vm.interfaces[0].inboundPolicy = .accept
        #expect(state.rejection(of: .startMachine(machine: name)).contains("needs the firewall rule set web"))
        #expect(try FirewallDirection.allCases.map { try verdict(vm, port: 1, $0) } == ["web 0 drop", "web 0 drop"])
        #expect(cluster.assess().report.problems.filter { $0.kind == .firewall }.map(\.machines) == [[name]])
        #expect(state.unknownRuleSetProblem(in: vm, replacing: old) != nil && state.unknownRuleSetProblem(in: vm, replacing: vm) == nil)
        try add(set)
        #expect(state.rejection(of: .startMachine(machine: name)) == "accepted")
        #expect(cluster.assess().report.verdict == .ok)
    }

    // MARK: Protection

    @Test("A VM that a tag selects does not fail over to a node without a working firewall")
    mutating func failover() throws {
        let fault = NodeFault(.blocking, "cannot load firewall rules", remedy: "Install nftables.")
        func forecast() -> VMForecast? { state.failoverForecast(facts: cluster.facts, at: WallTime(milliseconds: 0)).machines[name] }
        cluster.facts[StateFixture.id(2)]?.condition?.facilityFaults = ["firewall": fault]
        #expect(forecast()?.destination?.rawValue == "node2")
        try add(Self.ruleSet("web"))
        #expect(forecast()?.destination?.rawValue == "node3")
        cluster.facts[StateFixture.id(3)]?.condition?.facilityFaults = ["firewall": fault]
        #expect(forecast()?.outcome == .down && forecast()?.reason?.contains("node2 cannot load firewall rules") == true)
        let standbys = cluster.facts.filter { $0.key != StateFixture.id(1) }
        #expect(NewOwners(of: Array(state.machines.values), in: state, on: standbys).changes.joined().isEmpty)
        #expect(cluster.assess().report.verdict == .critical)
    }

    @Test("Rules that are not in effect are a protection problem, and the removal of the last selecting tag is a loss")
    mutating func problems() throws {
        try add(Self.ruleSet("web"))
        let fault = NodeFault(.degraded, "cannot reload the rules", remedy: "See the log.")
        let faults = [vm.id.uuidString: fault]
        cluster.facts[StateFixture.id(1)]?.condition?.firewallFaults = faults
        #expect(cluster.assess().report.problems.map(\.message) == ["The firewall of vm1 needs attention: node1 cannot reload the rules."])
        #expect(state.protectionImpact(of: .init(tags: ["vm1": []])).losses?.map(\.protection) == [.firewall, .firewall])
        #expect(state.protectionImpact(of: .init(tags: ["vm1": [MachineTag(unchecked: "new"), Self.tag]])).warnings.isEmpty)
    }

    // MARK: Copies

    @Test("A restored VM is never unfiltered if its backup or its original is filtered", arguments: UInt64(0)..<200)
    mutating func restore(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        func change(_ test: inout Self) throws {
            test.cluster.state.ruleSets = nil
            for name in ["a", "b"] where random.chance(500) { try test.add(Self.ruleSet(name, tagged: random.chance(700))) }
            test.vm.tags = random.chance(700) ? [Self.tag] : nil
            test.vm.interfaces[0].ruleSets = random.chance(200) ? random.pick(test.sets.keys.sorted()).map { [$0] } : nil
            test.vm.interfaces[0].outboundPolicy = random.chance(200) ? .drop : nil
        }
        try change(&self)
        let (original, stored) = (vm, state.definitionForBackup(vm))
        let selecting = try #require(ProtectionSettings(of: vm.id, in: state)).ruleSets ?? []
        var isFiltered = try verdict(vm, port: 1) != "unfiltered"
        #expect(state.definition(restoredFrom: stored, selecting: selecting).firewalls(with: sets) == original.firewalls(with: sets))

        try change(&self)
        if random.chance(500) { cluster.state.machines = [:] } else if try verdict(vm, port: 1) != "unfiltered" { isFiltered = true }
        let restored = state.definition(restoredFrom: stored, selecting: random.chance(800) ? selecting : [])
        #expect(try !isFiltered || verdict(restored, port: 1) != "unfiltered")
    }

    @Test("A restore attaches only the sets that do not select the VM, and ignores a set that was replaced")
    mutating func restoredDefinition() throws {
        let old = try add(Self.ruleSet("old"))
        let (original, stored) = (vm, state.definitionForBackup(vm))
        #expect(stored.interfaces.map(\.ruleSets) == [[old], [old]])
        try cluster.commit(.removeRuleSet(name: old))
        try add(Self.ruleSet("new"))
        #expect(state.definition(restoredFrom: stored, selecting: [old]) == original)
        cluster.state.machines = [:]
        #expect(state.missingRuleSetProblem(of: state.definition(restoredFrom: stored, selecting: [old])) != nil)
        try add(Self.ruleSet("old"))
        #expect(state.definition(restoredFrom: stored, selecting: [old]) == original)
    }

    @Test("An undeleted VM stays filtered after a change of its rule set", arguments: ["removed", "untagged", "replaced", "unchanged"])
    mutating func undelete(change: String) throws {
        let (set, original) = (try add(Self.ruleSet("web", "in accept tcp port 80")), vm)
        cluster.state.machines[name]?.desired = .stopped
        try cluster.commit(.shelveMachine(machine: name, epoch: try #require(state.machines[name]).epoch))
        if change == "replaced" { try add(Self.ruleSet("new", "in accept tcp port 80")) }
        if change == "removed" || change == "replaced" { try cluster.commit(.removeRuleSet(name: set)) }
        if change == "untagged" { try add(Self.ruleSet("web", "in accept tcp port 80", tagged: false)) }
        try cluster.commit(.restoreMachine(id: original.id, name: name, owner: StateFixture.id(1)))

        let verdicts = ["removed": "web 0 drop", "untagged": "web 1 accept", "replaced": "new 1 accept", "unchanged": "web 1 accept"]
        #expect(try verdict(vm, port: 80) == verdicts[change])
        #expect((vm == original) == (change == "replaced" || change == "unchanged"))
        #expect(state.rejection(of: .startMachine(machine: name)).contains("needs the firewall rule set web") == (change == "removed"))
    }

    @Test("A test copy, an older recovery point and a deployed VM without the tag keep the rule sets")
    mutating func copies() throws {
        var untagged = vm
        untagged.tags = nil
        try add(Self.ruleSet("web", "in accept tcp port 80"))
        vm.interfaces[0].outboundPolicy = .drop
        let reverted = try #require(state.machines[name]).definition(revertedTo: untagged, in: state)
        #expect(try verdict(reverted, port: 80, .outbound) == "policy 0 drop")
        let copy = TestCopy.definition(of: vm, named: VMName(unchecked: "vm1-test"), id: StateFixture.uuid(9), ruleSets: sets)
        for definition in [reverted, copy, state.definition(untagged, filteredLike: vm)] {
            #expect(try verdict(definition, port: 80) == "web 1 accept")
        }
        #expect(state.definition(vm, filteredLike: vm) == vm)
    }

    @Test("A replica needs the sets of its primary, and the site forecast reports a missing one")
    mutating func replica() throws {
        let site = PeerSite(
            id: StateFixture.uuid(99), name: SiteName(unchecked: "hq"), grant: SiteGrant(quotaBytes: 4 << 30, networks: ["br0": "br0"]))
        let (set, remote) = (try Self.ruleSet("web"), vm)
        func mapped() throws -> VMDefinition {
            try ReplicaMapping(from: site, in: state, directories: NodeDirectories()).definition(
                for: remote, images: [:], ruleSets: [set.name])
        }
        vm = try mapped()
        cluster.state.machines[name]?.desired = .stopped
        cluster.state.machines[name]?.replication = ReplicationState(
            site: site.id, role: .replica, generation: 1, settings: ReplicationSettings())
        let replicas = Array(state.machines.values)
        let forecast = state.siteFailoverForecast(facts: cluster.facts, freeBytes: [:])[vm.id]
        #expect(forecast?.state == .unprotected && forecast?.reason?.contains("rule set web") == true)
        #expect(state.testPlacement(of: replicas, facts: cluster.facts, checksFailover: false).problems[name]?.contains("set web") == true)
        try add(set)
        #expect(state.replicaPlacement(of: replicas, facts: cluster.facts).problems.isEmpty)
        #expect(try mapped() == remote)
    }

    @Test("The users of 256 rule sets among 8,000 VMs")
    mutating func large() throws {
        let tags = (0..<FirewallRuleSet.countLimit).map { MachineTag(unchecked: "t\($0)") }
        for tag in tags { try add(FirewallRuleSet(name: RuleSetName(unchecked: tag.rawValue), tags: [tag])) }
        #expect(state.rejection(of: .setRuleSet(ruleSet: try Self.ruleSet("extra"))).contains("at most 256"))
        var entry = try #require(state.machines[name])
        for number in 1...8_000 {
            (entry.machine.definition.name, entry.machine.definition.tags) = (VMName(unchecked: "vm\(number)"), [tags[number % 250]])
            cluster.state.machines[entry.name] = entry
        }
        let users = state.ruleSetUsers
        #expect(users.count == 250 && users.values.allSatisfy { $0.count == 32 })
        #expect(ProbeTargets(of: state.machines.values, ruleSets: sets).facilities.contains(.firewall))
    }
}
