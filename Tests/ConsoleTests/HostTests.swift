import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import Testing

/// Host devices, shares and removed volumes. A lab cannot mount a share, so `Lab/hosts/shares.sh` tests working ones.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct HostTests {
    @Test("A node lists its interfaces, a share reports its error, and a removed volume's LUN is reused", .timeLimit(.minutes(10)))
    func pages() async throws {
        try await ConsoleStage.withCluster(nodes: 2) { stage, browser in
            try await stage.visit("nodes/n2")
            try await browser.see(row: "br0", "Bridge")
            try await shares(stage, browser)

            try await stage.open("storage/csv1")
            try await browser.click(.button, "Remove volume…")
            try await browser.click(.button, "Remove")
            try await browser.see("The cluster has no volume.", within: .seconds(60))
            try await stage.open("add-volume")
            try await browser.see("Empty volume csv1, not used by this cluster")
        }
    }

    private func shares(_ stage: ConsoleStage, _ browser: Browser) async throws {
        try await stage.open("add-share")
        try await browser.choose("SMB", from: "Protocol")
        let fields: KeyValuePairs = [
            "Name": "nas", "Server": "nas.invalid", "Share name": "backups", "User": "anna", "Password": "fir-tree",
        ]
        for (field, text) in fields { try await browser.write(text, into: field) }
        try await browser.click(.button, "Mount share")
        try await browser.see("The node cannot mount shares")

        let client = try stage.client("n2")
        let status = try #require(try await client.call(Endpoints.shares).first)
        #expect(status.source == "//nas.invalid/backups" && status.nodes.count == 2)
        var moved = status.share
        moved.server = "other.invalid"
        let refusal = await #expect(throws: APIError.self) {
            try await client.call(Endpoints.setShare, moved.name, body: ShareRequest(share: moved, replaces: true))
        }
        #expect(refusal?.message == "Specify the password of the user anna.")
        let witness = await #expect(throws: APIError.self) {
            try await client.call(Endpoints.setWitness, body: SetWitnessRequest(witness: .share(status.directory)))
        }
        #expect(witness?.message.contains("mounted with caching") == true)

        try await stage.open("storage")
        try await browser.click(.button, "Remove share nas")
        try await browser.click(.button, "Remove")
        try await browser.see("None. An NFS or SMB share")
    }
}
