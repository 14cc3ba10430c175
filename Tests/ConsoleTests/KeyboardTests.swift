import BrowserTesting
import ClusterModel
import Testing

extension ConsoleTests {
    @Suite struct KeyboardTests {
        @Test("by the keyboard alone: from signing in to a machine that runs", .timeLimit(.minutes(8)))
        func keyboard() async throws {
            try await story { stage, browser in
                try await stage.machine("web2")
                try await stage.stop("web2")
                try await browser.forgetCookies()
                try await stage.open("")
                try await browser.wait(until: "the first field has the focus", "document.activeElement.name === 'user'")
                try await browser.type(ConsoleStage.user.rawValue)
                try await browser.press(.tab)
                try await browser.type(ConsoleStage.password)
                try await browser.press(.enter)
                try await browser.see("Cluster summary")
                // Ctrl-K finds the machine by its name.
                try await browser.press("k", with: .control)
                try await browser.type("web2")
                try await browser.see("Stopped on")
                try await browser.press(.enter)
                try await browser.see("All events for web2")
                // F6 goes on to the next pane, Tab to what can be done.
                try await browser.press(.f6)
                try await browser.tab(to: "Start")
                try await browser.press(.enter)
                try await browser.see("Running on")
                try await stage.stop("web2")
            }
        }
    }
}
