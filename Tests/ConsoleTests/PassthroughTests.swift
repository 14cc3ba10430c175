import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// The pages for PCI and USB passthrough.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct PassthroughTests {
    @Test("Devices are mapped and assigned, and a drain restarts their VM only after a confirmation", .timeLimit(.minutes(10)))
    func pages() async throws {
        try await ConsoleStage.withCluster(nodes: 2) { stage, browser in
            for node in stage.lab.nodes { try await node.installDevices() }
            let (client, name) = (stage.lab.nodes[0].client, VMName(unchecked: "ml"))
            try await MinimalGuest.build(stage.lab.tools).makeImage(at: stage.lab.nodes[0].stateFolder + "/guest.img")
            try await stage.machine("ml")
            _ = try await client.call(Endpoints.stopMachine, name, body: .init(force: true))
            try await browser.look(.desk, .light)
            try await stage.visit("devices")
            try await browser.see("No device mappings are defined.")
            try await mapPCIDevices(stage, browser)
            try await mapUSBDevice(stage, browser)

            try await stage.open("machines/ml/hardware")
            try await browser.click(.button, "Add PCI device…")
            try await browser.click(.field, "Device mapping")
            try await browser.click(.option, "gpu")
            try await browser.see("cannot be migrated")
            try await browser.save()
            try await browser.click(.link, "Summary")
            try await browser.see("Not assigned")
            let source = try #require(await client.startMachine(name).owner)
            try await browser.see("0000:01:00.0")
            try await browser.checkLayout("passthrough-vm")
            try await stage.open("devices/gpu")
            try await browser.see(row: "\(source):0000:01:00.0", "Used by ml")
            try await browser.checkLayout("passthrough-mappings")

            try await stage.open("nodes/\(source)/drain")
            try await browser.see(row: "ml", "Shut down and restart")
            try await browser.wait(
                until: "the drain needs the confirmation",
                "[...document.querySelectorAll('button')].some(button => button.disabled && button.textContent === 'Drain \(source)')")
            try await browser.click(.checkbox, "Shut down and restart ml")
            try await browser.see("--restart-vms")
            try await browser.click(.button, "Drain \(source)")
            try await requireEventually(within: 200, every: 500, "ml runs on the other node") {
                let status = try await client.machine(name)
                return status.state == .running && status.owner != source
            }
        }
    }

    private func mapPCIDevices(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await browser.click(.link, "Create device mapping…")
        try await browser.write("gpu", into: "Name")
        try await browser.write("<b>Training</b> cards", into: "Description")
        try await browser.see(row: "n1:0000:04:00.0", "is mounted on /")
        #expect(try await !browser.sees(.button, "Add n1:0000:04:00.0"))
        for device in ["n1:0000:01:00.0", "n2:0000:03:00.0"] { try await browser.click(.button, "Add \(device)") }
        try await browser.click(.button, "Create device mapping")
        try await browser.see("different device classes")
        try await browser.checkLayout("passthrough-create")
        try await browser.click(.button, "Remove n2:0000:03:00.0")
        try await browser.click(.button, "Create device mapping")
        try await browser.see("Devices of gpu")
        try await browser.click(.link, "Edit device mapping…")
        try await browser.click(.button, "Add n2:0000:01:00.0")
        try await browser.click(.button, "Save")
        try await browser.see(row: "<b>Training</b> cards", "PCI", "2 of 2")
    }

    private func mapUSBDevice(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.open("create-device-mapping")
        try await browser.see(row: "n1:0000:01:00.0", "In mapping gpu")
        try await browser.write("key", into: "Name")
        try await browser.choose("USB", from: "Type")
        try await browser.click(.button, "Add serial number n1:serial:KEY1")
        try await browser.click(.button, "Create device mapping")
        try await browser.see(row: "n1:serial:KEY1", "Free")
        try await browser.click(.button, "Remove device mapping…")
        try await browser.click(.button, "Remove")
        try await browser.see("Devices of gpu")
        #expect(try await stage.lab.nodes[0].client.call(Endpoints.deviceMappings).map(\.mapping.name.rawValue) == ["gpu"])
    }
}
