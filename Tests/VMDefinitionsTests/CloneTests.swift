import ClusterModel
import Foundation
import Testing
import VMDefinitions

@Suite("What a copy of a machine has of its own, and what a change is told as")
struct CloneTests {
    private static func definition(network: String) throws -> VMDefinition {
        let indented = network.split(separator: "\n").map { "    " + $0 }.joined(separator: "\n")
        return try VMDefinitionFile.parse(
            """
            name: web
            memory: 1 GiB
            networks: [{ name: lan, bridge: br0, mac: "52:54:00:AA:BB:CC" }]
            cloudInit:
              user: anna
              network: |
            \(indented)
            """, fileName: "web.yaml")
    }

    @Test(
        "A copy's network configuration names the copy's adapter, however the address is written",
        arguments: ["52:54:00:aa:bb:cc", "52:54:00:AA:BB:CC"])
    func address(text: String) throws {
        let original = try Self.definition(network: "version: 2\nethernets:\n  e:\n    match: { macaddress: \"\(text)\" }\n    dhcp4: true")
        let copy = original.copy(named: try VMName("web2"))
        #expect(copy.cloudInit?.network?.contains("macaddress: \"lan\"") == true, "\(copy)")
        #expect(copy.interfaces[0].mac != original.interfaces[0].mac)
    }

    @Test(
        "Two guests never get one fixed address",
        arguments: [
            ("version: 2\nethernets:\n  e: { addresses: [192.0.2.7/24] }", false),
            ("version: 1\nconfig:\n  - { type: physical, name: e, subnets: [{ type: static, address: 192.0.2.7/24 }] }", false),
            ("version: 2\nethernets:\n  e: { dhcp4: true, nameservers: { addresses: [192.0.2.53] } }", true),
        ])
    func fixedAddress(network: String, isKept: Bool) throws {
        let copy = try Self.definition(network: network).copy(named: try VMName("web2"))
        #expect((copy.cloudInit?.network != nil) == isKept && copy.cloudInit?.user == "anna")
    }

    @Test("A change of what cloud-init is told is told")
    func differences() throws {
        let before = try Self.definition(network: "version: 2\nethernets: { e: { dhcp4: true } }")
        var after = before
        #expect(after.differences(from: before).isEmpty)
        after.cloudInit?.userData = "#cloud-config\npackages: [nginx]\n"
        after.cloudInit?.user = "bert"
        #expect(after.differences(from: before) == ["cloudInit.user: changed", "cloudInit.userData: new"])
        after.cloudInit = nil
        #expect(after.differences(from: before) == ["cloudInit.user: removed", "cloudInit.network: removed"])
    }

    @Test("A definition that was copied with its Markdown fence is told so")
    func fence() {
        let error = #expect(throws: DefinitionErrors.self) {
            try VMDefinitionFile.parse("```yaml\nname: web\nmemory: 1 GiB\n```\n", fileName: "web.yaml")
        }
        #expect(error?.problems.first?.line == 1 && error?.description.contains("Markdown") == true)
    }
}
