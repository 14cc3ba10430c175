import BrowserTesting
import ClusterModel
import Foundation
import Lab
import LabTesting
import Testing

/// The protection report and the fencing forms. The faults need a lab of their own.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection))
struct DegradedClusterTests {
    @Test("The console shows a standby node without storage, and a VM on an isolated node", .timeLimit(.minutes(12)))
    func degradation() async throws {
        try await withCluster { stage, browser in
            try await acknowledgeWarning(stage, browser)
            _ = try await stage.idleMachines(1)
            try await editFenceDevice(stage, browser)
            try await loseStorage(stage, browser)
            try await isolateOwner(stage, browser)
        }
    }

    private func acknowledgeWarning(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.visit("")
        _ = try await stage.lab.apus(["cluster", "quorum", "set", "--witness-maintenance", "on", "--yes"])
        try await browser.see("The cluster loses quorum", within: .seconds(60))
        try await browser.see("1 problem needs attention.")
        try await browser.click(.button, "Acknowledge…")
        try await browser.write("<b>Array</b> update", into: "Reason")
        try await browser.press(.enter)
        try await browser.see("No new problems found.")
        try await browser.see("<b>Array</b> update")
        try await browser.click(.button, "Withdraw")
        try await browser.wait(until: "one banner is shown", "document.querySelectorAll('.complaints li').length === 1")
        #expect(try await !browser.value("document.querySelector('.complaints').innerText.includes('apus')"))
        try await browser.click(.button, "End witness maintenance")
        try await browser.see("No problems found.", within: .seconds(60))
    }

    private func editFenceDevice(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.visit("nodes/n2/fencing")
        try await browser.write("fence_dummy", into: "Fence agent")
        try await browser.write("status_file=/run/first", into: "Options")
        try await browser.click(.button, "Save")
        try await browser.see("Remove device")
        _ = try await stage.lab.apus(["node", "fencing", "n2", "--agent", "fence_dummy", "--option", "status_file=/run/second"])
        try await browser.click(.button, "Save")
        try await browser.see("changed by another request")
        try await browser.click(.button, "Reload form")
        try await browser.wait(until: "the form has the other change", "find('field', 'Options')?.value === 'status_file=/run/second'")
        try await browser.click(.button, "Remove device")
        try await browser.wait(until: "the device is removed", "find('field', 'Fence agent')?.value === ''")
    }

    private func loseStorage(_ stage: ConsoleStage, _ browser: Browser) async throws {
        let healthy = "No problems found. Failover is ready for 1 VM."
        try await stage.open("")
        try await browser.see(healthy, within: .seconds(60))
        try await stage.node("n2").cut(.storage)
        try await browser.see("n2 cannot access", within: .seconds(60))
        try await browser.see("If n1 fails, idle1 would not fail over.")
        try await browser.see("Failure not tolerated")
        #expect(try await !browser.value("shows('No problems found')"))
        #expect(try await browser.value("document.querySelector('.complaints').offsetTop < document.querySelector('.picture').offsetTop"))
        #expect(try await browser.barriers(pictures: ".rack").isEmpty)
        try await browser.picture("degraded dashboard")
        try await stage.open("machines?state=attention")
        try await browser.see(row: "idle1", "Running", "No failover")
        try await stage.open("nodes")
        try await browser.see(row: "n2", "Degraded")
        try await stage.open("machines/idle1")
        try await browser.see(row: "Failover", "Not protected")
        try await stage.node("n2").restore(.storage)
        try await browser.see(healthy, within: .seconds(90))
        try await browser.see(row: "Failover", "Protected", "Restarts on n2")
    }

    /// n1 holds the witness, so it keeps quorum.
    private func isolateOwner(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try #require(try await stage.move("idle1") == "n2")
        try await browser.see("Running on n2")
        for network in [LabNetwork.migration, .cluster] { try await stage.node("n2").cut(network) }
        try await browser.see("Isolated on n2", within: .seconds(90))
        try await browser.picture("isolated VM")
        #expect(try await !browser.value("shows('VM is stopped') || shows('VM is not running')"))
        for action in ["Start", "Delete…"] { #expect(try await !browser.sees(.button, action)) }
    }

    private func withCluster(_ body: @Sendable (ConsoleStage, Browser) async throws -> Void) async throws {
        try await ConsoleStage.withCluster(nodes: 2, seconds: 720) { _, _ in try await story(expecting: ["Failed to load resource"], body) }
    }
}
