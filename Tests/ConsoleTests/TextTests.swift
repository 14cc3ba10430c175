import BrowserTesting
import ClusterAPI
import ClusterModel
import NodeClient
import Testing

extension ConsoleTests {
    @Suite struct TextTests {
        private static let strange = #"<b id="strange">bold</b> "quoted" & 'single' <img src=x onerror=alert(1)> שלום עולם"#

        @Test("text that users chose stays text on every page", .timeLimit(.minutes(8)))
        func staysText() async throws {
            try await story { stage, browser in
                try await stage.machine("web1")
                let client = try stage.client("n1")
                try await client.call(Endpoints.noteEvent, body: NoteEventRequest(sentence: Self.strange, severity: .warning))
                try await stage.visit("")
                try await browser.see(Self.strange)
                for page in Page.all {
                    try await stage.open(page.address)
                    try await browser.wait(until: "\(page) is drawn", Page.isDrawn)
                    let elements: Int = try await browser.value("document.querySelectorAll('#strange, img').length")
                    #expect(elements == 0, "\(page)")
                }
            }
        }
    }
}
