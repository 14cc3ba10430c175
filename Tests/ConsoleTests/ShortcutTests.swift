import BrowserTesting
import Lab
import Testing

extension ConsoleTests {
    /// The context menu and the command palette.
    @Suite struct ShortcutTests {
        @Test("the context menu acts on a VM, a selection and a node", .timeLimit(.minutes(8)))
        func contextMenu() async throws {
            try await story { stage, browser in
                for name in ["web1", "web2"] { try await stage.machine(name) }
                try await stage.visit("machines")
                for name in ["web1", "web2"] { try await browser.click(.checkbox, "Select \(name)") }
                try await browser.rightClick(.link, "web2")
                try await browser.see("web1 and web2")
                try await browser.picture("context menu")
                try await browser.press(.escape)
                try await browser.click(.checkbox, "Select web2")
                try await browser.rightClick(.link, "web2")
                try await browser.click(.menuItem, "Power off…")
                try await browser.see("Power off web2?")
                try await browser.click(.button, "Power off")
                try await browser.see(row: "web2", "Stopped")
                try await browser.rightClick(.link, "n2")
                try await browser.see("Drain…")
                try await browser.press(.down)
                try await browser.press(.enter)
                try await browser.wait(until: "the drain form is open", "location.hash === '#/nodes/n2/drain'")
            }
        }

        @Test("the palette finds node actions, synonyms and IP addresses", .timeLimit(.minutes(8)))
        func palette() async throws {
            try await story { stage, browser in
                func search(_ text: String, select result: String) async throws {
                    try await stage.visit("events")
                    try await browser.press("k", with: .control)
                    try await browser.write(text, into: "Search or run a command")
                    try await browser.click(.option, result, within: .seconds(120))
                }
                try await stage.machine("web1", guest: .linux)
                try await search("drain n1", select: "n1: Drain")
                try await browser.wait(until: "the drain form is open", "location.hash === '#/nodes/n1/drain'")
                try await search("stop web1", select: "web1: Shut down")
                try await browser.see("Shut down web1?")
                try await search(stage.guestAddress(of: "web1"), select: "Running web1")
                try await browser.see("All events for web1")
            }
        }
    }
}
