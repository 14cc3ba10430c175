import ClusterModel
import Foundation
import SeededRandom
import TestSupport
import Testing
import VMDefinitions

@Suite("Durations, sizes and rates")
struct QuantityTests {
    /// The web console's parser is tested with the same file.
    @Test("Each spelling has its documented meaning")
    func spellings() throws {
        let file = Checkout.url("Web/tests/quantities.json")
        let tables = try JSONDecoder().decode([String: [String: UInt64?]].self, from: Data(contentsOf: file))
        let parsers: [String: (String) -> UInt64?] = [
            "ms": { Quantity.duration($0, in: .milliseconds).map { UInt64($0) } }, "MiB": Quantity.mebibytes,
            "bit/s": Quantity.bitsPerSecond, "Mbit/s": Quantity.megabitsPerSecond, "MiB/s": Quantity.mebibytesPerSecond,
        ]
        for (unit, parse) in parsers {
            for (text, expected) in try #require(tables[unit]) { #expect(parse(text) == expected, "\(text) in \(unit)") }
        }
    }

    @Test("A number needs a unit, unless it is zero or the option defines the unit")
    func bareNumbers() {
        #expect(Quantity.duration("90", in: .seconds) == nil)
        #expect(Quantity.duration("90", in: .seconds, allowsBareNumber: true) == 90)
        #expect(Quantity.duration("1h30", in: .seconds, allowsBareNumber: true) == nil)
        for parse in [Quantity.mebibytes, Quantity.bitsPerSecond, Quantity.mebibytesPerSecond] {
            #expect(parse("90") == nil)
            #expect(parse("0") == 0)
        }
    }

    @Test("A duration is the sum of its terms, and is never truncated to a larger unit", arguments: UInt64(0)..<20)
    func sums(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let units = [("ms", 1), ("s", 1_000), (" Sec", 1_000), ("m", 60_000), ("MIN ", 60_000), (" hours ", 3_600_000), ("d", 86_400_000)]
        for _ in 0..<50 {
            var (text, total) = ("", 0)
            for _ in 0...random.below(3) {
                let (count, unit) = (random.below(1_000), units[random.below(units.count)])
                text += "\(count)\(unit.0)"
                total += count * unit.1
            }
            for unit in Quantity.TimeUnit.allCases {
                let expected: Int? = total.isMultiple(of: unit.rawValue) ? total / unit.rawValue : nil
                #expect(Quantity.duration(text, in: unit) == expected, "\(text) in \(unit)")
            }
        }
    }

    @Test("A formatted size is parsed exactly, also as a rate", arguments: UInt64(0)..<20)
    func roundTrip(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<50 {
            let mebibytes = UInt64(random.below(128)) << UInt64(random.below(23))
            let text = Quantity.text(bytes: mebibytes << 20)
            #expect(Quantity.mebibytes(text) == mebibytes, "\(text)")
            #expect(Quantity.mebibytesPerSecond(text + "/s") == mebibytes, "\(text)")
            #expect(Quantity.bitsPerSecond(text + "/s") == mebibytes << 23, "\(text)")
        }
    }

    @Test("Random text is rejected, or gives a value that can be written and parsed again", arguments: UInt64(0)..<20)
    func randomText(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let parts = ["0", "7", "999999999", ".", "-", "+", " ", "e", "m", "T", "i", "B", "bit", "/s", "ps", "w", "٣", "\u{301}"]
        for _ in 0..<300 {
            let text = (0...random.below(6)).map { _ in parts[random.below(parts.count)] }.joined()
            if let time = Quantity.duration(text, in: .seconds) { #expect(Quantity.duration("\(time)s", in: .seconds) == time) }
            if let size = Quantity.mebibytes(text) { #expect(Quantity.mebibytes(Quantity.text(mebibytes: size)) == size) }
            if let rate = Quantity.bitsPerSecond(text) { #expect(Quantity.bitsPerSecond("\(rate)bit") == rate) }
        }
    }

    @Test("Policies and the watchdog accept every unit")
    func fields() throws {
        #expect(try PolicyText.changing(MachinePolicy(), "failures", to: "3/1d").failureLimit?.hours == 24)
        #expect(try PolicyText.changing(MachinePolicy(), "ready", to: "1m30s").readiness == .delay(seconds: 90))
        for value in ["60", #""1min""#] {
            #expect(try JSONDecoder().decode(WatchdogSettings.self, from: Data(#"{"seconds": \#(value)}"#.utf8)).seconds == 60)
        }
    }
}
