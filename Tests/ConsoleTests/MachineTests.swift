import BrowserTesting
import ClusterAPI
import ClusterModel
import Crypto
import Foundation
import Lab
import NodeClient
import Testing

extension ConsoleTests {
    /// What becomes of a machine on its page.
    @Suite struct MachineTests {
        @Test("a machine is changed while it runs, cloned, deleted and restored", .timeLimit(.minutes(8)))
        func change() async throws {
            try await story { stage, browser in
                try await stage.machine("app1", guest: .linux)
                try await stage.visit("storage")
                try await browser.click(.link, "Add image…")
                try await browser.click(.radio, "File on n1")
                try await browser.write(ConsoleStage.image, into: "File")
                try await browser.write("tools", into: "Name")
                try await browser.click(.button, "Add image")
                // Nothing can be done with it before it is whole.
                try await browser.see(row: "tools", "Remove")
                try await browser.picture("images")

                try await upload(to: stage)

                try await stage.visit("machines/app1")
                try await browser.click(.link, "Options")
                try await browser.click(.button, "Edit… Description and tags")
                try await browser.write("Shop, test", into: "Tags")
                try await browser.write("Sells shoes.", into: "Description")
                try await browser.see("apus vm set app1 description='Sells shoes.' tags=shop,test")
                try await browser.save()
                try await browser.click(.link, "Edit settings…")
                try await browser.click(.button, "Add CD-ROM drive…")
                try await browser.write("tools", into: "CD-ROM drive 1")
                try await browser.click(.option, "tools")
                try await browser.see("apus vm set app1 cdrom=tools")
                try await browser.save()
                try await browser.click(.button, "Edit… Memory")
                try await browser.write("0.25", into: "Memory")
                try await browser.see("apus vm set app1 memory=256MiB")
                try await browser.picture("change a machine")
                try await browser.save()
                try await browser.see("tools, currently absent")
                try await browser.see("256 MiB, currently 128 MiB")
                try await browser.picture("at the next start")

                try await stop("app1", stage)
                try await browser.click(.button, "Start")
                try await browser.see("256 MiB of memory")
                try await browser.see("Running on")
                // Its guest has hardly begun to boot, and would take its time.
                try await browser.click(.button, "Shut down…")
                try await browser.click(.button, "Shut down")
                try await browser.see("Shutting down app1")
                try await stop("app1", stage)

                try await browser.click(.link, "Clone…")
                try await browser.picture("clone")
                try await browser.click(.button, "Clone VM")
                try await browser.choose("shop", from: "Tag")
                try await browser.see(row: "app1-copy", "Stopped")
                try await browser.click(.link, "app1-copy")
                let others = try await stage.client("n1").call(Endpoints.deletedMachines).count
                try await browser.click(.button, "Delete…")
                try await browser.write("app1-copy", into: "Type")
                try await browser.picture("delete a machine")
                try await browser.click(.button, "Delete")
                try await browser.click(.link, "\(others + 1) deleted")

                try await browser.click(.radio, "app1-copy")
                try await browser.picture("deleted machines")
                try await browser.click(.button, "Undelete…")
                try await browser.click(.button, "Undelete")
                try await browser.see(row: "app1-copy", "Stopped")
            }
        }

        /// From the browser's computer. A half that is there already is not sent again.
        private func upload(to stage: ConsoleStage) async throws {
            let (browser, client) = (stage.browser, try stage.client("n1"))
            let file = FileManager.default.temporaryDirectory.appending(path: "laptop-\(UUID().uuidString.prefix(8)).iso")
            try Data(repeating: 1, count: 3 << 20).write(to: file)
            defer { try? FileManager.default.removeItem(at: file) }
            let changedAt = Date(timeIntervalSince1970: 1_800_000_000)
            try FileManager.default.setAttributes([.modificationDate: changedAt], ofItemAtPath: file.path)
            // Other bytes than the file has tell that these are the ones.
            let half = Data(repeating: 2, count: 1 << 20)
            let begun = try await client.call(
                Endpoints.beginUpload, body: UploadRequest(fileName: file.lastPathComponent, byteCount: 3 << 20, changedAt: changedAt))
            try await client.call(Endpoints.addToUpload, begun.id, 0, body: BinaryContent(half))

            try await stage.visit("add-image")
            try await browser.give(file: file.path, to: "File")
            try await browser.write("laptop", into: "Name")
            try await browser.picture("add an image")
            try await browser.click(.button, "Add image")
            try await browser.see(row: "laptop", "Remove")
            let whole = half + Data(repeating: 1, count: 2 << 20)
            let digest = SHA256.hash(data: whole).map { String(format: "%02x", $0) }.joined()
            #expect(try await client.images().first { $0.name.rawValue == "laptop" }?.digest == digest)
        }

        /// Goes to its page when that is known there: the page of a machine that runs shows its screen, and would miss it.
        private func stop(_ machine: String, _ stage: ConsoleStage) async throws {
            try await stage.visit("machines")
            try await stage.stop(machine)
            try await stage.browser.see(row: machine, "Stopped")
            try await stage.browser.click(.link, machine)
        }
    }
}
