import Testing

@testable import apus

@Suite("Durations and rates of apus replica")
struct ReplicaUnitsTests {
    @Test(arguments: [("30s", 30), ("5m", 300), ("5 Minutes", 300), ("1.5h", 5_400), ("1h30min", 5_400), ("2 days", 172_800), ("0", 0)])
    func duration(text: String, seconds: Int) throws { #expect(try ReplicaUnits.parseSeconds(text) == seconds) }

    @Test(arguments: ["", "30", "500ms", "0.5s", "-1h", "1h30", "1.2.3s", "99999999999999999999d"])
    func invalidDuration(text: String) { #expect(throws: (any Error).self) { try ReplicaUnits.parseSeconds(text) } }

    @Test(arguments: [
        ("8Mbit", 1_000_000), ("8 mbps", 1_000_000), ("8Mb/s", 1_000_000), ("8MB/s", 8_000_000), ("1KiB/s", 1_024), ("none", 0),
    ])
    func rate(text: String, bytes: Int) throws { #expect(try ReplicaUnits.parseBytesPerSecond(text) == UInt64(bytes)) }

    @Test(arguments: ["", "50", "50M", "-1Mbit", "fast", "99999999999999999999GB"])
    func invalidRate(text: String) { #expect(throws: (any Error).self) { try ReplicaUnits.parseBytesPerSecond(text) } }
}
