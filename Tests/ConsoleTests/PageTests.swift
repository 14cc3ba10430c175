import BrowserTesting
import Lab
import Testing

extension ConsoleTests {
    @Suite struct PageTests {
        /// A way to look at a page.
        private struct Look {
            var size: Browser.Size
            var appearance: Browser.Appearance
            /// What those before do not tell.
            var aspect: Browser.Aspect
            static let all = [
                Look(size: .desk, appearance: .light, aspect: .all), Look(size: .desk, appearance: .dark, aspect: .colours),
                Look(size: .phone, appearance: .light, aspect: .layout),
            ]
        }

        /// Machines as blocks in a node, and disks as blocks on a volume: each stands in a table, too.
        private static let pictures = ".rack, .extents"

        @Test("every page, light, dark and on a phone: no barriers, nothing to scroll sideways", .timeLimit(.minutes(8)))
        func looks() async throws {
            try await story { stage, browser in
                try await stage.machine("web1", guest: .linux)
                try await stage.visit("")
                for page in Page.all {
                    try await browser.look(.desk)
                    try await stage.open(page.address)
                    try await browser.wait(until: "\(page) is drawn", Page.isDrawn)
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
