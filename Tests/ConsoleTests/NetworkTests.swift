import BrowserTesting
import ClusterAPI
import ClusterModel
import NodeClient
import Testing

extension ConsoleTests {
    /// The networks that the cluster describes for its machines.
    @Suite struct NetworkTests {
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
