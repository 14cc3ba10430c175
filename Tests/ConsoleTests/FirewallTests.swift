import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// The pages of the VM firewall.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct FirewallTests {
    @Test("A rule set and an adapter rule are created, traced and removed", .timeLimit(.minutes(10)))
    func pages() async throws {
        try await ConsoleStage.withCluster(nodes: 1) { stage, browser in
            let client = stage.lab.nodes[0].client
            var definition = VMDefinition.sample(
                "web1", interfaces: [VMInterface(name: "lan", mac: try #require(MACAddress("52:54:00:00:01:01")), bridge: "br0")])
            definition.tags = [try MachineTag("web")]
            _ = try await client.createMachine(CreateMachineRequest(definition: definition))
            _ = try await client.startMachine(definition.name)
            try await browser.look(.desk, .light)
            try await stage.visit("machines/web1/firewall")
            try await browser.see("The adapter is not filtered")

            try await createRuleSet(stage, browser)
            try await editAdapter(stage, browser)
            let adapter = try #require(await client.machine(definition.name).machine.definition.interfaces.first)
            #expect(adapter.rules?.map(\.description) == ["in accept tcp port 22 from 192.0.2.0/24"] && adapter.outboundPolicy == .drop)

            try await browser.write("192.0.2.7", into: "Source address")
            try await browser.write("192.0.2.10", into: "Destination address")
            for (port, verdict) in [
                ("25", "Dropped. Policy"), ("22", "Accepted. Adapter rule 1"), ("443", "Accepted. Rule set web, rule 1"),
            ] {
                try await browser.write(port, into: "Destination port")
                try await browser.click(.button, "Trace")
                try await browser.see(verdict)
            }
            try await browser.checkLayout("firewall-vm")

            try await stage.open("firewall")
            try await browser.click(.button, "Remove rule set…")
            try await browser.see("web1 would lose the firewall rule set web")
            try await browser.click(.button, "Remove")
            try await browser.see("No rule sets are defined.")
        }
    }

    private func createRuleSet(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.open("create-rule-set")
        try await browser.write("web", into: "Name")
        try await browser.write("<b>Shop</b> servers", into: "Description")
        try await browser.write("web", into: "Tags")
        try await browser.see("Changes apply immediately to web1.")
        try await browser.click(.button, "Paste rules…")
        try await browser.write("in accept icmp\nout drop udp", into: "Rules as text")
        try await browser.click(.button, "Add to table")
        try await browser.click(.button, "Add rule")
        try await browser.write("80, https", into: "Ports of rule 3")
        try await browser.see(row: "Ports: \"https\" is not a port")
        #expect(try await browser.value("find('button', 'Create rule set').disabled"))
        try await browser.checkLayout("firewall-create")
        try await browser.write("80, 443", into: "Ports of rule 3")
        try await browser.write("<i>Shop</i> #1", into: "Comment of rule 3")
        try await browser.click(.button, "Remove rule 2")
        try await browser.click(.button, "Move up rule 2")
        try await browser.click(.button, "Create rule set")
        try await browser.see(row: "TCP", "80, 443", "<i>Shop</i> #1")
        let stored = try await stage.lab.apus(["firewall", "show", "web"])
        #expect(stored.contains("1  in accept tcp port 80,443 # <i>Shop</i> #1") && !stored.contains("udp"), "\(stored)")
        try await browser.click(.link, "Edit rule set…")
        try await browser.write("50", into: "Priority")
        try await browser.click(.button, "Save")
        try await browser.see(row: "<b>Shop</b> servers", "50", "web1")
        try await browser.checkLayout("firewall-rule-sets")
    }

    private func editAdapter(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.open("machines/web1/firewall")
        try await browser.click(.link, "Edit firewall…")
        try await browser.write("we", into: "Rule sets of lan")
        try await browser.click(.option, "web")
        try await browser.click(.button, "Remove web")
        try await browser.click(.button, "Add rule to lan")
        try await browser.write("22", into: "Ports of rule 1 of lan")
        try await browser.write("192.0.2.0/24", into: "Source of rule 1 of lan")
        try await browser.choose("Drop", from: "Outbound policy of lan")
        try await browser.checkLayout("firewall-adapter")
        try await browser.click(.button, "Save")
        try await browser.see(row: "in accept tcp port 22", "Adapter rule 1")
        try await browser.see("tracked connection")
    }
}
