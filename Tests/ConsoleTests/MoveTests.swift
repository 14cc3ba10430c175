import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

extension ConsoleTests {
    /// Machines on their way, seen from the page.
    @Suite struct MoveTests {
        /// The screen shows something else than black.
        private static let picture = """
            (() => {
              const canvas = document.querySelector('.screen canvas')
              return canvas?.width && canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height).data.some((part, at) => at % 4 < 3 && part > 60)
            })()
            """

        private func waitForTask(_ title: String, in browser: Browser) async throws {
            try await browser.wait(
                until: "the task is done", "document.querySelector('.tasks [role=status]').textContent === '\(title): Done'")
        }

        @Test("A stopped VM is moved to another node, and then deleted permanently", .timeLimit(.minutes(8)))
        func stopped() async throws {
            try await story { stage, browser in
                let client = try stage.client("n1")
                let definition = VMDefinition.sample("parked")
                _ = try await client.createMachine(CreateMachineRequest(definition: definition))
                try await stage.visit("machines/parked")
                try await browser.click(.link, "Move to node…")
                try await browser.choose("n2", from: "Node")
                try await browser.click(.button, "Move")
                try await waitForTask("Moving parked", in: browser)
                #expect(try await stage.owner(of: "parked") == "n2")

                try await browser.click(.button, "Delete…")
                try await browser.write("parked", into: "Type")
                try await browser.click(.checkbox, "Delete permanently and free the disk space now")
                try await browser.click(.button, "Delete")
                try await waitForTask("Permanently deleting parked", in: browser)
                #expect(try await !client.call(Endpoints.deletedMachines).contains { $0.definition.id == definition.id })
            }
        }

        @Test("a move is predicted, watched and compared with the prediction", .timeLimit(.minutes(8)))
        func moveOne() async throws {
            try await story { stage, browser in
                // The migration of the minimal guest can end before the page shows its progress.
                try await stage.machine("app2", guest: .linux)
                let other = try await stage.owner(of: "app2") == "n1" ? "n2" : "n1"
                try await stage.visit("machines/app2")
                try await browser.click(.link, "Migrate…")
                try await browser.click(.radio, other)
                try await browser.picture("move, where to")
                try await browser.click(.button, "Migrate to \(other)")
                try await browser.see("Expected downtime")
                try await browser.wait(until: "something was measured", "document.querySelector('.chart path.under, .verdict')")
                try await browser.picture("move, under way")
                try await browser.see("app2 is running on \(other)")
                try await browser.see(row: "Downtime", "ms")
                try await browser.picture("move, done")
                #expect(try await stage.owner(of: "app2") == other)
                try await stage.stop("app2")
            }
        }

        @Test("the screen and the serial console stay while their machine moves", .timeLimit(.minutes(8)))
        func screen() async throws {
            try await story { stage, browser in
                try await stage.machine("web1")
                try await stage.visit("machines/web1/screen")
                try await browser.wait(until: "the screen is drawn", Self.picture)
                try await browser.picture("screen")
                let there = try await stage.move("web1")
                try await browser.see("Running on \(there)")
                try await browser.wait(until: "the screen is drawn after the move", Self.picture)
                // Only with a connection is there somebody to send it to.
                try await browser.click(.button, "Ctrl-Alt-Del")
                #expect(try await browser.value("document.activeElement.closest('.screen') !== null") as Bool)
                for page in ["screen", "serial"] {
                    try await stage.visit("machines/web1/\(page)")
                    try await browser.wait(until: "the console is open", "document.querySelector('.\(page)')")
                    // The page prevents the default action of each key that it handles as a shortcut.
                    let shortcuts: [String] = try await browser.value(
                        """
                        [...'abcdefghijklmnopqrstuvwxyz/'].filter(key =>
                          !document.body.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true, cancelable: true })))
                        """)
                    #expect(shortcuts.isEmpty, "\(page)")
                }
            }
        }

        @Test("several machines move together", .timeLimit(.minutes(8)))
        func moveMany() async throws {
            try await story { stage, browser in
                for name in ["web1", "web2"] { try await stage.machine(name) }
                try await stage.visit("machines")
                for name in ["web1", "web2"] { try await browser.click(.checkbox, "Select \(name)") }
                try await browser.see("2 selected")
                try await browser.press("m")
                try await browser.click(.button, "Migrate 2 VMs")
                for name in ["web1", "web2"] { try await browser.see(row: name, "Migrated") }
                try await browser.picture("move many, done")
                try await stage.stop("web2")
            }
        }

        @Test("a node is drained, and takes machines again", .timeLimit(.minutes(8)))
        func drain() async throws {
            try await story { stage, browser in
                try await stage.machine("web1")
                let node = try await stage.owner(of: "web1")
                try await stage.visit("nodes/\(node)")
                try await browser.click(.link, "Drain…")
                try await browser.see(row: "web1", "Live migration")
                try await browser.picture("drain")
                try await browser.click(.button, "Drain \(node)")
                try await browser.see("Paused, ")
                // No node has room for web1 if the other one is lost, and more memory is not what is missing.
                try await stage.open("")
                try await browser.see("\(node) accepts no VMs. Resume it")
                try await stage.open("nodes/\(node)")
                try await browser.click(.button, "Resume")
                try await browser.see("Up, ")
                #expect(try await stage.owner(of: "web1") != node)
            }
        }
    }
}
