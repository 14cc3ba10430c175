import Logging
import NodeContext
import Testing

@Suite("Repeated log entries")
struct LogRepeatFilterTests {
    @Test("A retry loop is limited to one entry a minute, and does not hide other entries")
    func loop() {
        var filter = LogRepeatFilter()
        let written = (0..<300).compactMap { filter.admit("next vm=a", metadata: [:], at: .milliseconds(500 * $0)) }
        #expect(written == Array(repeating: 0, count: 10) + [119, 119])
        #expect(filter.admit("next vm=b", metadata: [:], at: .seconds(150)) == 0)
        #expect(filter.admit("next vm=a", metadata: [:], at: .seconds(170)) != nil, "a pause ends the series")
    }

    @Test("Audit entries are never suppressed", arguments: ["user", "caller"])
    func audit(key: String) {
        var filter = LogRepeatFilter()
        let written = (0..<100).compactMap { _ in filter.admit("sign-in refused", metadata: [key: "anna"], at: .zero) }
        #expect(written.count == 100)
    }
}
