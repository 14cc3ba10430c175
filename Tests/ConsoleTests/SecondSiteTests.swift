import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// The Replication page, in a lab with two sites.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct SecondSiteTests {
    @Test("Two sites are paired, and a VM is replicated, tested, failed over, failed back and moved", .timeLimit(.minutes(14)))
    func disasterAndReturn() async throws {
        try await withSites { hq, dr in
            try await pair(hq, dr)
            try await replicate(hq)
            try await testFailover(dr)
            try await rehearse(dr)
            try await failOver(dr)
            try await failBack(hq)
            try await move(from: dr, to: hq)
        }
    }

    private func pair(_ hq: ConsoleStage, _ dr: ConsoleStage) async throws {
        let browser = hq.browser
        try await dr.visit("replication")
        try await browser.click(.link, "Create pairing token…")
        try await grantResources(browser)
        try await browser.click(.button, "Create token")
        try await browser.see("It works once")
        let token: String = try await browser.value("document.querySelector('.shell-line code').textContent")
        try await hq.visit("add-site")
        try await browser.write("dr", into: "Site name")
        try await browser.write(dr.lab.clusterAddresses[0], into: "Addresses")
        try await browser.write(token, into: "Pairing token")
        try await grantResources(browser)
        try await browser.picture("pair with a site")
        try await browser.click(.button, "Pair")
        try await browser.click(.link, "Edit site…", within: .seconds(60))
        try await browser.write("7", into: "Quota")
        _ = try await hq.lab.apus(["site", "set", "dr", "--quota", "6G"])
        try await browser.click(.button, "Save")
        try await browser.see("changed by another request")
        try await browser.click(.button, "Reload form")
        try await browser.wait(until: "the form has the other change", "find('field', 'Quota')?.value === '6 GiB'")
        try await browser.write("5", into: "Quota")
        try await browser.click(.button, "Save")
        try await browser.see(row: "dr", "5 GiB", "br0=br0")
    }

    private func grantResources(_ browser: Browser) async throws {
        try await browser.write("4", into: "Quota")
        try await browser.write("br0=br0", into: "Network mappings")
        try await browser.write("csv1=csv1", into: "Volume mappings")
        try await browser.click(.checkbox, "Allow the other site to move VMs here")
    }

    private func replicate(_ hq: ConsoleStage) async throws {
        let definition = VMDefinition.sample("web1", disks: [VMDisk(name: "root", byteCount: 8 << 20)])
        _ = try await hq.client("n1").createMachine(CreateMachineRequest(definition: definition))
        _ = try await hq.client("n1").startMachine(definition.name)
        try await hq.browser.click(.link, "Replicate VMs…")
        try await hq.browser.write("web1", into: "VM or tag")
        try await hq.browser.click(.option, "web1")
        try await hq.browser.write("10", into: "Interval (seconds)")
        try await hq.browser.click(.button, "Start replication")
        try await hq.browser.click(.button, "Replicate now")
        try await hq.browser.see("Automatic", within: .seconds(90))
        try await hq.browser.see(row: "web1", "Replicated to dr", "OK", "Every 10 s")
        try await hq.browser.picture("replication")
        try await hq.open("machines/web1")
        try await hq.browser.see("The newest recovery point is", within: .seconds(90))
    }

    private func testFailover(_ dr: ConsoleStage) async throws {
        try await dr.visit("machines")
        try await dr.browser.see("Replica from hq")
        try await dr.open("replication")
        try await dr.browser.click(.link, "Test failover…")
        try await dr.browser.click(.button, "Start test")
        try await expectResult(for: "web1-test", at: dr)
        try await dr.browser.click(.radio, "web1-test")
        try await dr.browser.click(.button, "End test…")
        try await dr.browser.click(.button, "Delete copy")
        try await dr.browser.see("Recovery points of web1", within: .seconds(60))
    }

    /// The guest never responds, so the rehearsal runs until it is removed.
    private func rehearse(_ dr: ConsoleStage) async throws {
        try await dr.browser.click(.link, "Schedule rehearsal…")
        try await dr.browser.see("Start time")
        try await dr.browser.choose("Saturday", from: "Day")
        try await dr.browser.click(.button, "Save")
        try await dr.browser.see(row: "weekly", "No result yet", "Every Saturday at 04:00")
        try await dr.browser.click(.button, "Rehearse now")
        try await dr.browser.see("Test copy from hq", within: .seconds(60))
        try await dr.browser.picture("rehearsal")
        try await dr.browser.click(.button, "Remove rehearsal…")
        try await dr.browser.click(.button, "Remove")
        try await dr.browser.see("No rehearsal is scheduled")
        try await dr.browser.see("Recovery points of web1", within: .seconds(60))
    }

    private func failOver(_ dr: ConsoleStage) async throws {
        try await dr.browser.click(.link, "Fail over…")
        try await dr.browser.click(.button, "Show data loss")
        try await dr.browser.see(row: "web1", "VM is running", "Skipped")
        try await dr.browser.click(.checkbox, "Also take over VMs that are running or cannot start yet")
        try await dr.browser.see(row: "web1", "Up to", "Ready")
        try await dr.browser.see("After the failover, replication stops")
        try await dr.browser.click(.checkbox, "I accept the data loss")
        try await dr.browser.picture("site failover")
        try await dr.browser.click(.button, "Fail over")
        try await expectResult(for: "web1", at: dr)
    }

    private func expectResult(for name: String, at site: ConsoleStage) async throws {
        try await site.browser.see("Age of the data", within: .seconds(90))
        try await site.browser.see(row: name, "n1", "Done")
        #expect(try await site.client("n1").machine(VMName(unchecked: name)).processID != nil)
        try await site.browser.click(.link, "Close")
    }

    private func failBack(_ hq: ConsoleStage) async throws {
        try await hq.visit("replication")
        try await hq.browser.click(.button, "Fail back…", within: .seconds(60))
        try await hq.browser.click(.button, "Start failback")
        try await hq.browser.see("Automatic", within: .seconds(120))
        try await hq.browser.picture("pinned recovery point")
        try await hq.browser.click(.button, "Delete point…")
        try await hq.browser.click(.button, "Delete")
        let client = try hq.client("n1")
        #expect(try await eventually(within: 60) { try await !client.call(Endpoints.recoveryPoints, "web1").contains { $0.isPinned } })
    }

    private func move(from dr: ConsoleStage, to hq: ConsoleStage) async throws {
        try await dr.visit("replication")
        try await dr.browser.click(.button, "Commit failover…")
        try await dr.browser.click(.button, "Commit")
        let client = try dr.client("n1")
        #expect(try await eventually(within: 60) { try await client.call(Endpoints.replicas).allSatisfy { $0.uncommittedFailover == nil } })
        try await dr.browser.click(.link, "Move to hq…")
        try await dr.browser.click(.button, "Check")
        try await dr.browser.click(.button, "Move", within: .seconds(90))
        try await dr.browser.click(.button, "Accept the loss", within: .seconds(60))
        try await dr.browser.see("Completed", within: .seconds(120))
        try await dr.browser.picture("site move")
        #expect(try await hq.client("n1").machine(VMName(unchecked: "web1")).replication?.role == .primary)
    }

    /// Builds two unpaired clusters of one node, and a browser that reaches both.
    private func withSites(_ body: @Sendable (_ hq: ConsoleStage, _ dr: ConsoleStage) async throws -> Void) async throws {
        let prefix = LabPrefix(letter: "w")
        let description = try LabDescription(prefix: prefix.own, nodeCount: 1, owner: getpid())
        try await TestLab.run(prefix: prefix.own) {
            let lab = try await TwoSiteLab.up(hq: description, dr: description, tools: .find())
            var keys: [String] = []
            for site in lab.sites {
                try await site.node("n1").addConsoleUser()
                try await site.formCluster(witness: .none)
                try await site.makeVolume()
                keys.append(try await site.node("n1").publicKey())
            }
            try await lab.hq.plugInClient()
            try #require(try await lab.hq.client.exec(["ip", "route", "add", LabSite.dr.subnet, "via", LabSite.hq.gateway]).isSuccess)
            try await Chromium.run(by: lab.hq.client.entering([]), trusting: keys, seconds: 840) { browser in
                try await ConsoleStage.$current.withValue(ConsoleStage(lab: lab.hq, browser: browser)) {
                    // `pair` saves a form after a concurrent change, which the node must reject.
                    let conflict = "/v1/sites/dr - Failed to load resource: the server responded with a status of 409"
                    // The node rejects the move until the user accepts its losses.
                    let losses = "/web1/site-move - Failed to load resource: the server responded with a status of 409"
                    try await story(expecting: [conflict, losses]) { hq, _ in
                        try await body(hq, ConsoleStage(lab: lab.dr, browser: browser))
                    }
                }
            }
        }
    }
}
