import BrowserTesting
import Foundation
import Lab
import LabTesting
import Testing

/// What an administrator sees in the console during an incident, and finds out afterward.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct IncidentTests {
    @Test("The logs name who opened a port and why a VM moved, and a SAN outage is one problem", .timeLimit(.minutes(12)))
    func investigation() async throws {
        try await ConsoleStage.withCluster(nodes: 2, seconds: 720) { _, _ in
            try await story(expecting: ["Failed to load resource"]) { stage, browser in
                _ = try await stage.idleMachines(1)
                try await findWhoOpenedPort(stage, browser)
                try await findWhyVMMoved(stage, browser)
                try await loseSAN(stage, browser)
            }
        }
    }

    private func findWhoOpenedPort(_ stage: ConsoleStage, _ browser: Browser) async throws {
        _ = try await stage.lab.apus(["firewall", "add", "office", "--rule", "in accept tcp port 443"])
        try await stage.visit("firewall/office/edit")
        try await browser.write("3389", into: "Ports of rule 1")
        try await browser.click(.button, "Save")
        try await browser.click(.link, "Change history")
        try await browser.write("3389", into: "Text")
        try await browser.wait(until: "one event matches", "location.hash.includes('about=3389') && shows('1 event')")
        try await browser.see(row: "in accept tcp port 443", "in accept tcp port 3389", "anna")
        try await browser.checkLayout("events with changes")

        let csv = try await exportedCSV(browser)
        #expect(csv.contains("added in accept tcp port 3389") && csv.components(separatedBy: "\r\n").count == 3, "\(csv)")

        try await browser.write("nobody", into: "User")
        try await browser.see("No events match the filter.")
        try await stage.open("audit?object=office&user=anna&since=1h")
        try await browser.see("1 record")
        try await stage.open("audit?object=office&until=2020-01-01T00:00:00Z")
        try await browser.see("No records match the filter.")
    }

    private func findWhyVMMoved(_ stage: ConsoleStage, _ browser: Browser) async throws {
        let node = try await stage.owner(of: "idle1")
        try await stage.open("events?object=idle1&since=24h")
        try await browser.see("No older events.")
        _ = try await stage.lab.apus(["node", "pause", node, "--drain"])
        try await browser.see(row: "idle1 migrated from \(node)", "Cause:", "rain of \(node)")
        _ = try await stage.lab.apus(["node", "resume", node])
    }

    private func loseSAN(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.open("")
        try await browser.see("No problems found.", within: .seconds(60))
        for node in stage.lab.nodes { try await node.cut(.storage) }
        try await browser.wait(
            until: "the outage is the only problem", within: .seconds(120),
            "shows('1 problem needs attention.') && document.querySelector('.complaints .is-bad')?.innerText.includes('No node can reach csv1')"
        )
        #expect(try await browser.value("document.querySelectorAll('.complaints li:not(.is-quiet)').length") == 1)
        #expect(try await browser.value("document.querySelector('.health').matches('.is-bad')"))
        try await browser.checkLayout("overview during a SAN outage")
        for node in stage.lab.nodes { try await node.restore(.storage) }
        try await browser.see("No problems found.", within: .seconds(120))
    }

    /// Selects *Export CSV*, and returns the file instead of saving it.
    private func exportedCSV(_ browser: Browser) async throws -> String {
        try await browser.value(
            """
            new Promise(done => {
              URL.createObjectURL = file => { done(file.text()); return '' }
              HTMLAnchorElement.prototype.click = () => {}
              find('button', 'Export CSV').click()
            })
            """)
    }
}
