import ClusterModel
import TestSupport
import Testing
import VMDefinitions

@Suite("Limits of the firewall settings")
struct FirewallLimitTests {
    private var definition = VMDefinition.sample("web")

    init() {
        definition.interfaces = ["a", "b"].map { VMInterface(name: $0, mac: .derived(machine: definition.id, adapter: $0), bridge: "br0") }
    }

    @Test("A definition file can hold the largest valid firewall, so that its backup can be restored")
    mutating func largest() throws {
        let rule = try #require(FirewallRule("in accept tcp port 10000,10001,10002,10003,10004,10005,10006,1007"))
        for index in 0...1 { definition.interfaces[index].rules = Array(repeating: rule, count: FirewallRule.countLimit / 2) }
        try DefinitionRules.check(definition)
        #expect(try VMDefinitionFile.parse(VMDefinitionFile.yaml(of: definition), fileName: "web.yaml") == definition)
    }

    @Test("Too many rules, too much text, empty lists and duplicate sets are rejected")
    func rejected() throws {
        let long = try #require(FirewallRule("in accept tcp port 10000" + String(repeating: ",10000", count: 63)))
        let set = RuleSetName(unchecked: "web")
        let changes: [(inout VMInterface) -> Void] = [
            { $0.rules = Array(repeating: FirewallRule(.inbound, .drop), count: 1_001) }, { $0.rules = Array(repeating: long, count: 200) },
            { $0.rules = [] }, { $0.ruleSets = [] }, { $0.ruleSets = [set, set] },
        ]
        try DefinitionRules.check(definition)
        for change in changes {
            var changed = definition
            for index in 0...1 { change(&changed.interfaces[index]) }
            #expect(throws: DefinitionErrors.self) { try DefinitionRules.check(changed) }
        }
    }
}
