import BrowserTesting
import Foundation
import LabTesting
import Testing

extension ConsoleTests {
    /// What concerns all hosts, and what is kept for a bad day.
    @Suite struct MaintenanceTests {
        @Test("the configuration is saved and read again, and a bundle for support is packed", .timeLimit(.minutes(8)))
        func files() async throws {
            try await story(expecting: ["/v1/cluster/restore"]) { stage, browser in
                try await stage.visit("maintenance")
                // In the place of the browser's folder for downloads.
                let catching =
                    "(window.kept = [], URL.createObjectURL = file => { kept.push(file) }, HTMLAnchorElement.prototype.click = () => {}, true)"
                let _: Bool = try await browser.value(catching)
                try await browser.click(.button, "Download support bundle")
                try await browser.wait(until: "the bundle is there", within: .seconds(60), "kept.length === 1")
                #expect(try await browser.value("kept[0].size") > 1_000)
                try await browser.click(.button, "Download configuration")
                try await browser.wait(until: "the configuration is there", "kept.length === 2")
                let saved: String = try await browser.value("kept[1].text()")
                let file = TemporaryPath("backup.json")
                try Data(saved.utf8).write(to: URL(filePath: file.path))

                try await browser.click(.link, "Restore configuration…")
                try await browser.give(file: file.path, to: "File")
                try await browser.see("Backup of the cluster lab")
                try await browser.picture("restore")
                try await browser.click(.checkbox, "All nodes of that cluster are permanently powered off")
                try await browser.click(.button, "Restore")
                try await browser.see("The backup belongs to this cluster.")
            }
        }
    }
}
