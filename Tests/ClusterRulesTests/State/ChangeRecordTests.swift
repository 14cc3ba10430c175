import ClusterModel
import ClusterRules
import Foundation
import TestSupport
import Testing

@Suite("Events say what changed, who did it and why")
struct ChangeRecordTests {
    private let web = VMName(unchecked: "web")
    private var state: ClusterState

    init() throws { state = try StateFixture.cluster(level: ClusterState.safeDefaultsLevel, runningWebOn: StateFixture.id(1)) }

    /// Applies a command as anna, and returns the changes in its event.
    @discardableResult
    private mutating func changes(_ command: ClusterCommand) throws -> [String] {
        try apply(command, at: StateFixture.place(state.lastEventID, by: "anna"), to: &state)
        return state.history.last?.changes?.map(\.description) ?? []
    }

    private func edit(_ change: (inout VMDefinition) throws -> Void) throws -> ClusterCommand {
        var vm = try #require(state.machines[web]).machine
        try change(&vm.definition)
        return .changeMachine(machine: vm)
    }

    private func ruleSet(_ rules: [String]) throws -> ClusterCommand {
        var set = FirewallRuleSet(name: try RuleSetName("desktop"))
        set.rules = try rules.map { try #require(FirewallRule($0)) }
        return .setRuleSet(ruleSet: set)
    }

    @Test("A change of a VM has the keys and units of its definition file")
    mutating func vm() throws {
        let command = try edit {
            ($0.memoryMiB, $0.tags, $0.needsBackup, $0.disks[0].iopsLimit) = (2_048, [try MachineTag("shop")], false, 100)
        }
        #expect(try changes(command) == ["disk root iops: +100", "memory: 512 MiB -> 2 GiB", "needsBackup: true -> false", "tags: +shop"])
        let decoded = try ClusterCoding.state(from: ClusterCoding.bytes(of: state))
        #expect(decoded.history == state.history)
        #expect(try JSONDecoder().decode([ClusterEvent].self, from: JSONEncoder().encode(state.history)) == state.history)
    }

    @Test("A search finds who opened a port, by text, object, user and time")
    mutating func search() throws {
        try changes(ruleSet(["in accept tcp port 443", "in drop udp"]))
        let opened = try changes(ruleSet(["in accept tcp port 3389 # Remote Desktop", "in drop udp"]))
        #expect(opened == ["rules: -in accept tcp port 443", "rules: +in accept tcp port 3389 # Remote Desktop"])
        let event = try #require(state.history.last)
        var query = EventQuery(limit: 10)
        (query.text, query.object, query.user, query.since, query.until) = (
            "PORT 3389", "Desktop", "Anna", event.time.date, event.time.date
        )
        #expect(state.history.filter(query.predicate) == [event])
        let misses: [(inout EventQuery) -> Void] = [
            { $0.text = "port 22" }, { $0.object = "desk" }, { $0.user = "ann" }, { $0.since = event.time.date + 1 },
            { $0.until = event.time.date - 1 }, { $0.before = event.id }, { $0.severity = .warning },
        ]
        for change in misses {
            var other = query
            change(&other)
            #expect(!state.history.contains(where: other.predicate), "\(other)")
        }
        let reordered = try changes(ruleSet(["in drop udp", "in accept tcp port 3389 # Remote Desktop"]))
        #expect(reordered == ["order of rules: previous -> changed"])
    }

    @Test("The event log shows that a secret has changed, but not its value")
    mutating func secrets() throws {
        for secret in ["hunter2", "hunter3"] {
            let hook = Webhook(url: "https://ops.example/\(secret)", secret: Secret(secret))
            let commands: [ClusterCommand] = [
                try edit { $0.cloudInit = CloudInit(passwordHash: "$6$\(secret)", userData: "password: \(secret)") },
                .setReceiver(receiver: NotificationReceiver(name: try ReceiverName("ops"), channel: .webhook(hook))),
                .setFenceDevice(
                    node: StateFixture.id(1),
                    device: FenceDevice(agent: "fence_ipmilan", options: ["community": secret], password: Secret(secret))),
            ]
            for command in commands {
                let lines = try changes(command)
                if secret == "hunter3" { #expect(lines.count == 2 && lines.allSatisfy { $0.hasSuffix(": changed") }, "\(lines)") }
            }
        }
        #expect(!String(decoding: try JSONEncoder().encode(state.history), as: UTF8.self).contains("hunter"))
    }

    @Test("The removed and added rules turn the old list into the new one", arguments: UInt64(0)..<10)
    mutating func lists(seed: UInt64) throws {
        var random = SplitMix(state: seed)
        var rules: [String] = []
        for _ in 0..<10 {
            let next = (0..<Int.random(in: 1...12, using: &random)).map { _ in "in accept tcp port \(Int.random(in: 1...8, using: &random))"
            }
            let last = state.lastEventID
            try changes(ruleSet(next))
            for change in state.history.filter({ $0.id > last }).flatMap({ $0.changes ?? [] }) where change.setting == "rules" {
                if let old = change.old { rules.remove(at: try #require(rules.firstIndex(of: old))) }
                if let new = change.new { rules.append(new) }
            }
            #expect(rules.sorted() == next.sorted())
        }
    }

    @Test("A large change has a bounded record that says what it omits, and one rule among 2,000 is found")
    mutating func large() throws {
        var rules = (1...FirewallRule.countLimit).map { "in accept tcp port \($0)" }
        #expect(try changes(ruleSet(rules)).last?.hasSuffix("not recorded") == true)
        #expect(try #require(state.history.last?.fields).values.joined().utf8.count < 4_200)
        rules[1_500] = "in accept tcp port 3389"
        #expect(try changes(ruleSet(rules)) == ["rules: -in accept tcp port 1501", "rules: +in accept tcp port 3389"])
    }

    @Test("Policies, networks and cluster settings have records too")
    mutating func otherKinds() throws {
        #expect(try changes(.setPolicy(machine: web, policy: MachinePolicy(priority: .high))) == ["priority: normal -> high"])
        #expect(try changes(.setMemoryPromise(percent: 150)) == ["percent: 100 -> 150"])
        var network = ClusterNetwork(name: try NetworkName("office"), uplink: "eno1")
        try changes(.setNetwork(network: network))
        network.vlan = 20
        #expect(try changes(.setNetwork(network: network)) == ["vlan: +20"])
    }

    @Test("A migration names its cause and keeps the start time. Older nodes record neither", arguments: [25, 26])
    mutating func migration(level: Int) throws {
        state = try StateFixture.cluster(level: level, runningWebOn: StateFixture.id(1))
        var change = OwnerChange(machine: web, from: StateFixture.id(1), to: StateFixture.id(2), epoch: 2, cause: .migration)
        change.reason = "Drain of node1."
        try run([.changeOwner(change: change)], &state)
        #expect(state.history.last?.cause == (level == 26 ? change.reason : nil))
        #expect(state.machines[web]?.startedAt == (level == 26 ? StateFixture.place(3).time : nil))
        #expect(try changes(edit { $0.vcpus = 2 }) == (level == 26 ? ["vcpus: 1 -> 2"] : []))
    }

    @Test("Events show a VM's name as typed")
    mutating func spelling() throws {
        try changes(.stopMachine(machine: web))
        let name = try SpelledName<VMName>("WIN11 PC01")
        try changes(.renameMachine(machine: web, to: name.name, displayName: name.displayName))
        #expect(state.history.last?.sentence == "web was renamed to WIN11 PC01." && state.history.last?.machine == name.name)
    }
}
