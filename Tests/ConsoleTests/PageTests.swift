import BrowserTesting
import Lab
import Testing

extension ConsoleTests {
    @Suite struct PageTests {
        /// Machines as blocks in a node, and disks as blocks on a volume: each stands in a table, too.
        private static let pictures = ".rack, .extents"

        @Test("a tab of a VM keeps the focus, and its help link opens a section of the manual", .timeLimit(.minutes(8)))
        func help() async throws {
            try await story { stage, browser in
                try await stage.machine("web1")
                try await stage.visit("machines/web1")
                try await browser.see("Secure Boot Disabled TPM None")
                try await browser.tab(to: "Snapshots")
                try await browser.press(.enter)
                try await browser.wait(
                    until: "the tab is current and has the focus",
                    "location.hash.endsWith('/snapshots') && document.activeElement.matches('.tabs [aria-current]')")
                let address: String = try await browser.value("find('link', 'Help').href")
                // The manual needs no session.
                try await browser.forgetCookies()
                try await browser.open(address)
                try await browser.wait(until: "the section has the focus", "document.activeElement.id === 'section-snapshots'")
                for look in Look.all {
                    try await browser.look(look.size, look.appearance)
                    #expect(try await browser.barriers(of: look.aspect, pictures: Self.pictures).isEmpty, "\(look.appearance)")
                }
                try await browser.look(.desk)
                try await browser.click(.link, "Performance")
                try await browser.wait(until: "the picture is loaded", "document.querySelector('article img')?.naturalWidth > 0")
            }
        }

        @Test("every page, light, dark and on a phone: no barriers, nothing to scroll sideways", .timeLimit(.minutes(8)))
        func looks() async throws {
            try await story { stage, browser in
                try await stage.machine("web1", guest: .linux)
                try await stage.visit("")
                for page in Page.all {
                    try await browser.look(.desk)
                    try await stage.open(page.address)
                    try await browser.wait(until: "\(page) is drawn", Page.isDrawn)
                    let hasHelp: Bool = try await browser.value("document.querySelector('#page > .help') !== null")
                    #expect(hasHelp, "\(page)")
                    for look in Look.all {
                        let name = "\(page), \(look.size.width) px, \(look.appearance)"
                        try await browser.look(look.size, look.appearance)
                        try await browser.picture(name)
                        // What is around them is the same for all pages.
                        let parts = look.aspect == .all || page.address.isEmpty ? nil : "#page, #actions"
                        let barriers = try await browser.barriers(of: look.aspect, within: parts, pictures: Self.pictures)
                        #expect(barriers.isEmpty, "\(name)")
                        let overhangs = try await browser.overhangs()
                        #expect(overhangs.isEmpty, "\(name)")
                    }
                }
            }
        }
    }
}
