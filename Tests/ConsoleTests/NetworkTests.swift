import BrowserTesting
import ClusterAPI
import ClusterModel
import NodeClient
import Testing

extension ConsoleTests {
    /// The networks that the cluster describes for its machines.
    @Suite struct NetworkTests {
        @Test("a VLAN is created, edited and removed", .timeLimit(.minutes(8)))
        func dialogs() async throws {
            try await story { stage, browser in
                try await stage.visit("networks")
                try await browser.click(.link, "Create network…")
                try await browser.write("dmz", into: "Name")
                try await browser.write("5000", into: "VLAN ID")
                try await browser.see("Enter a VLAN ID from 2 to 4094")
                try await browser.see("A VLAN needs an uplink.")
                try await browser.choose("Other interface", from: "Uplink")
                try await browser.write("bond0", into: "Interface name")
                try await browser.see("No node has an interface bond0.")
                try await browser.write("30", into: "VLAN ID")
                try await browser.click(.checkbox, "Isolate VMs")
                try await browser.click(.button, "Create network")
                try await browser.click(.button, "Save anyway")
                try await browser.see(row: "dmz", "VLAN 30 on bond0, isolated")
                try await browser.click(.radio, "dmz")
                try await browser.click(.link, "Edit network…")
                try await browser.write("31", into: "VLAN ID")
                try await browser.click(.button, "Save")
                try await browser.see(row: "dmz", "VLAN 31 on bond0, isolated")
                try await browser.click(.radio, "dmz")
                try await browser.click(.button, "Remove network…")
                try await browser.click(.button, "Remove")
                try await browser.see("No VM networks are defined")
            }
        }

        @Test("a network comes and goes, and a node that lacks its uplink says so", .timeLimit(.minutes(8)))
        func reach() async throws {
            try await story { stage, browser in
                let client = try stage.client("n1")
                let networks = [
                    ClusterNetwork(name: NetworkName(unchecked: "office"), uplink: "bond0", vlan: 20, note: "<b>second</b> floor"),
                    ClusterNetwork(name: NetworkName(unchecked: "local"), uplink: nil),
                ]
                for network in networks { _ = try await client.call(Endpoints.setNetwork, body: network) }
                try await stage.visit("networks")
                try await browser.see(row: "office", "VLAN 20 on bond0, <b>second</b> floor", "Missing", "The host has no interface bond0")
                try await browser.see(row: "local", "local to each node", "Up")
                try await browser.picture("networks")
                for network in networks { _ = try await client.call(Endpoints.removeNetwork, network.name) }
                try await browser.see("No VM networks are defined")
            }
        }
    }
}
