import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// The overview of a cluster with a dozen VMs. With `APUS_PICTURES`, this test saves `console.png` for the README. It then takes
/// three and a half minutes and needs an idle host, because the nodes of a lab report the CPU usage of the host.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct ScreenshotTests {
    /// Memory in units of at most 256 MiB. The VMs alternate between the two nodes.
    private static let sizes: KeyValuePairs = [
        "db1": 16, "erp": 12, "files": 4, "mail": 8, "dc1": 4, "dc2": 4, "web1": 2, "web2": 2, "wiki": 2, "monitor": 3, "dns": 1, "vpn": 1,
    ]

    @Test("The overview shows the name of every VM, whatever its size", .timeLimit(.minutes(10)))
    func overview() async throws {
        try await ConsoleStage.withCluster(nodes: 2, volume: "vms") { stage, browser in
            try await startVMs(stage)
            try await browser.look(.readme)
            try await stage.visit("")
            try await browser.see("Failover is ready for 12 VMs", within: .seconds(90))
            let readable = "[...document.querySelectorAll('.rack a')].filter(a => a.innerText && a.scrollWidth <= a.clientWidth)"
            try await browser.wait(until: "all names are readable", "\(readable).length === 12")
            try await browser.wait(until: "the page is drawn", Page.isDrawn)
            guard ProcessInfo.processInfo.environment["APUS_PICTURES"] != nil else { return }
            try await waitForGraphs(stage)
            try await browser.picture("console")
        }
    }

    /// Waits until the CPU graphs have three values, of which a node adds one per minute, and both nodes show a low CPU usage.
    private func waitForGraphs(_ stage: ConsoleStage) async throws {
        let client = try stage.client("n1")
        try await requireEventually(within: 200, every: 2_000, "The nodes have no CPU history.") {
            try await client.call(Endpoints.loads).filter { $0.history.count >= 3 }.count == 2
        }
        let isReady = """
            [...document.querySelectorAll('.voter .load')].filter(node => node.querySelector('.spark .under')
                && node.innerText.match(/CPU (\\d+)/)?.[1] < 50).length === 2
            """
        try await stage.browser.wait(until: "both nodes have a graph and less than 50% CPU usage", isReady)
    }

    /// The VMs have nothing to boot, so they use almost none of their memory.
    private func startVMs(_ stage: ConsoleStage) async throws {
        let available = try #require(await stage.client("n1").nodes().first?.facts?.memoryAvailableMiB)
        // One node must have enough memory for all VMs.
        let unitMiB = [256, 128, 64].first { $0 * 60 + 4_096 <= available } ?? 32
        for (index, (name, size)) in Self.sizes.enumerated() {
            let client = try stage.client("n\(index % 2 + 1)")
            let definition = VMDefinition.sample(
                name, memoryMiB: max(64, size * unitMiB), disks: [VMDisk(name: "system", byteCount: 256 << 20, isThin: true)])
            _ = try await client.createMachine(CreateMachineRequest(definition: definition))
            _ = try await client.startMachine(definition.name)
        }
    }
}
