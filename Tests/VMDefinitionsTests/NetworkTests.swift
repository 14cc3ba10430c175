import ClusterModel
import Testing
import VMDefinitions

@Suite("Adapters in networks of the cluster")
struct NetworkTests {
    private func parse(_ adapter: String) throws -> VMDefinition {
        try VMDefinitionFile.parse("name: web1\nmemory: 1 GiB\nnetworks: [{ name: lan, \(adapter) }]\n", fileName: "web1.yaml")
    }

    @Test("A network and a trunk are read, written and set")
    func trunk() throws {
        let definition = try parse("network: office, vlans: [20, 30-39]")
        #expect(definition.interfaces.map(\.place) == ["network:office with VLANs 20,30-39"])
        #expect(try VMDefinitionFile.parse(VMDefinitionFile.yaml(of: definition), fileName: "again") == definition)
        #expect(
            try VMDefinitionFile.change(definition, "vlans.lan", to: "5, 7")?.interfaces.map(\.place) == ["network:office with VLANs 5,7"])
        let bridged = try #require(try VMDefinitionFile.change(definition, "network.lan", to: "br0"))
        #expect(bridged.interfaces.map(\.place) == ["br0"])
        #expect(try VMDefinitionFile.change(bridged, "network.lan", to: "network:lab")?.interfaces.map(\.bridge) == [""])
    }

    @Test("An adapter has 1 to 16 queues") func queues() throws {
        let definition = try parse("bridge: br0, queues: 4")
        #expect(definition.interfaces[0].queues == 4 && VMDefinitionFile.yaml(of: definition).contains("    queues: 4\n"))
        let single = try #require(try VMDefinitionFile.change(definition, "queues.lan", to: "1"))
        #expect(single.interfaces[0].queues == nil && definition.differences(from: single).first?.contains(", 4 queues") == true)
        for wrong in ["0", "17", "many"] {
            #expect(throws: DefinitionErrors.self) { try parse("bridge: br0, queues: \(wrong)") }
            #expect(throws: DefinitionErrors.self) { try VMDefinitionFile.change(definition, "queues.lan", to: wrong) }
        }
    }

    @Test(arguments: ["network: office, bridge: br0", "bridge: br0, vlans: 20", "network: office, vlans: [4095]", "network: 'a b'"])
    func refused(adapter: String) { #expect(throws: DefinitionErrors.self) { try parse(adapter) } }
}
