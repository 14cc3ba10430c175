import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// The dialogs for encryption at rest.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct EncryptionTests {
    @Test("Keys are created, imported and removed, and a VM is encrypted and decrypted", .timeLimit(.minutes(10)))
    func dialogs() async throws {
        try await ConsoleStage.withCluster(nodes: 1) { stage, browser in
            let client = stage.lab.nodes[0].client
            _ = try await stage.idleMachines(1)
            try await browser.look(.desk, .light)
            try await stage.visit("storage")
            let key = try await createKey(browser, client)
            let id = try #require(await client.call(Endpoints.encryptionStatus).keys.first).id

            try await stage.open("machines/idle1")
            try await choose("Encrypt…", confirm: "Encrypt", browser)
            try await browser.see("LUKS, key \(id)", within: .seconds(120))
            try await browser.picture("encryption-vm")
            try await waitForTasks(client)

            try await stage.open("storage/csv1")
            try await browser.click(.button, "Require encryption…")
            try await browser.click(.button, "Require")
            try await browser.see("Encryption required", within: .seconds(60))
            try await browser.picture("encryption-storage")
            try await browser.click(.button, "Allow unencrypted VMs…")
            try await browser.click(.button, "Allow")
            try await requireEventually(within: 60) { try await client.call(Endpoints.encryptionStatus).requiredVolumes.isEmpty }

            try await stage.open("machines/idle1")
            try await choose("Decrypt…", confirm: "Decrypt", browser)
            try await requireEventually(within: 120) { try await client.machine(VMName("idle1")).machine.encryption == nil }
            try await waitForTasks(client)

            try await stage.open("storage")
            try await browser.click(.button, "Remove key \(id)")
            try await browser.click(.button, "Remove")
            try await browser.see("Create a key to encrypt")
            try await browser.click(.button, "Import key…")
            try await browser.write(key, into: "Content of the key file")
            try await browser.click(.button, "Import")
            try await browser.see(id.rawValue)
            try await createVM(stage, browser, client)
        }
    }

    /// Returns the content of the downloaded file.
    private func createKey(_ browser: Browser, _ client: NodeClient) async throws -> String {
        let _: Bool = try await browser.value(
            "(window.kept = [], URL.createObjectURL = file => { kept.push(file) }, HTMLAnchorElement.prototype.click = () => {}, true)")
        try await browser.click(.button, "Create key…")
        try await browser.click(.button, "Download key")
        try await browser.see("Have you saved the key?")
        try await browser.picture("encryption-key")
        let key: String = try await browser.value("kept[0].text()")
        #expect(EncryptionKey.problem(of: Secret(key)) == nil)
        #expect(try await client.call(Endpoints.encryptionStatus).keys.isEmpty)
        try await browser.click(.button, "Add key")
        try await browser.see("Key ID")
        return key
    }

    private func createVM(_ stage: ConsoleStage, _ browser: Browser, _ client: NodeClient) async throws {
        try await stage.open("create-machine")
        try await browser.write("safe", into: "Name")
        for _ in 0..<2 { try await browser.click(.button, "Next") }
        try await browser.click(.checkbox, "Encrypt the VM")
        try await browser.click(.checkbox, "Start after creation")
        try await browser.picture("encryption-create")
        try await browser.click(.button, "Create VM")
        try await requireEventually(within: 60) { try await client.call(Endpoints.encryptionStatus).keys.first?.vms == [VMName("safe")] }
    }

    private func choose(_ action: String, confirm: String, _ browser: Browser) async throws {
        try await browser.click(.button, "Disks")
        try await browser.click(.button, action)
        try await browser.click(.button, confirm)
    }

    private func waitForTasks(_ client: NodeClient) async throws {
        try await requireEventually(within: 120) { try await client.call(Endpoints.tasks).allSatisfy { $0.endedAt != nil } }
    }
}
