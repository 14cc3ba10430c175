import BrowserTesting
import Lab
import Testing

extension ConsoleTests {
    @Suite struct ManyMachinesTests {
        /// The browser is given only what is in sight, and a little more.
        private static let hasFewRows = "(rows => rows > 5 && rows < 100)(document.querySelectorAll('.grid tbody tr').length)"

        @Test("with 1,000 machines, the list scrolls and filters, and only what is in sight is drawn", .timeLimit(.minutes(8)))
        func smooth() async throws {
            try await story { stage, browser in
                try await stage.enterMachines(1_000)
                try await stage.visit("machines", at: "n6")
                try await browser.see("1,000 VMs")

                let frames = try await browser.frames { try await browser.scroll(by: 20_000, in: .seconds(2)) }
                // One of twenty may wait for somebody else who needs the processor.
                let slow = frames[frames.count * 95 / 100]
                print("    scrolling: \(frames.count) frames, median \(Int(frames[frames.count / 2])) ms, 95 % within \(Int(slow)) ms")
                try await browser.wait(until: "only what is in sight is drawn", Self.hasFewRows)

                try await browser.click(.field, "Filter")
                let letters = ["m", "1", "2", "3"]
                let work = try await browser.work {
                    for letter in letters { try await browser.press(letter) }
                    try await browser.draw(until: "document.querySelectorAll('.grid tbody tr').length === 1")
                }
                try await browser.see(row: "m123")
                print("    typing: \(Int(work / Double(letters.count))) ms of work for a letter")

                try await browser.click(.button, "Untagged")
                let expansion = try await browser.work {
                    try await browser.click(.button, "Show all 1,000")
                    try await browser.draw(until: "document.querySelectorAll('.tag-group a').length === 1000")
                }
                print("    tree: \(Int(expansion)) ms of work to show all VMs")
                try await browser.click(.link, "m777")
                try await browser.see("All events for m777")

                // Other stories need the processor.
                try await browser.closePage()
                try await stage.node("n6").powerOff()
            }
        }
    }
}
