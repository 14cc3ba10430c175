import ClusterModel
import Foundation
import SeededRandom
import Testing

@Suite("ceph.conf and keyrings")
struct CephFileTests {
    private static let key = Data([1, 0, 9, 9, 9, 9, 0, 0, 0, 0, 16, 0] + [UInt8](240...255)).base64EncodedString()
    private static let monitors = [
        "192.0.2.1", "mon-a.example.org:6789", "v2:192.0.2.3:3300/0", "[v2:192.0.2.4:3300/0,v1:192.0.2.4:6789/0]", "2001:db8::5",
        "[2001:db8::6]:6789", "[v2:[2001:db8::7]:3300,v1:[2001:db8::7]:6789]",
    ]

    private func image(_ monitors: [String] = ["mon1"], name: String = "one", user: String = "apus", key: String = key) -> RBDImage {
        RBDImage(monitors: monitors, pool: "apus", image: name, user: user, key: Secret(key)).normalized
    }

    @Test("Spelling, line endings and encoding do not change the result", arguments: UInt64(0)..<200)
    func spellings(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        func any<Value>(_ values: Value...) -> Value { values[random.below(values.count)] }
        let monitors = Array(Self.monitors.shuffled(using: &random).prefix(any(1, 3, 7)))
        let (newline, quote) = (any("\n", "\r\n", "\r"), any("", "\"", "'"))
        let list = monitors.joined(separator: any(",", " ", ", ", quote.isEmpty ? ", \\\(newline)  " : ";"))
        let lines = [
            any("[global]", " [ global ] ; it's a comment"), "# mon_host = old", "unparsable",
            "\(any("", "\t"))\(any("mon_host", "mon host", "mon-host", "Mon  Host"))\(any("=", " =\t"))\(quote)\(list)\(quote)\(any("", " # né"))",
            "[osd]", "mon_host = other", "[client.apus]", "\tcaps mon = \"allow r; allow w\"", "\tkey = \(quote)\(Self.key)\(quote)",
        ]
        let text = any("", "\u{feff}") + lines.joined(separator: newline) + any("", newline)
        let data = try #require(text.data(using: any(String.Encoding.utf8, .utf16LittleEndian, .utf16BigEndian)))
        let file = CephFile(try TextFile.text(of: data))
        #expect(file.monitors(for: "apus") == monitors)
        #expect(file.users == ["apus"] && file.key(of: "client.apus")?.exposed == Self.key && file.key(of: "admin") == nil)
        #expect(image(monitors).problem == nil && image(monitors).monitors == monitors)

        let damaged = CephFile(String(text.filter { _ in !random.chance(100) })).monitors(for: "apus")
        #expect(damaged.allSatisfy { !$0.isEmpty && !$0.contains(where: \.isWhitespace) })
    }

    @Test("Client sections take precedence, and monitor sections are the fallback") func precedence() {
        let file = CephFile("[client.apus]\nmon host = a\n[client]\nmon host = b\n[global]\nmon host = c")
        #expect(file.monitors(for: "apus") == ["a"] && file.monitors(for: "other") == ["b"])
        #expect(CephFile("[mon.b]\nmon addr = b:6789\n[mon.a]\nmon addr = a").monitors(for: "apus") == ["a", "b:6789"])
        #expect(CephFile(Self.key + "\r\n").key(of: "any")?.exposed == Self.key)
    }

    @Test("Invalid settings are rejected without quoting the key") func problems() throws {
        #expect(image(user: " client.apus", key: Self.key + "\n") == image())
        let invalid = [
            image([]), image([" , "]), image(["[v2:a"]), image([Self.key]), image(name: "a@snap"), image(name: "ns/a"), image(name: "a\0"),
            image(user: Self.key), image(user: "client."), image(key: ""), image(key: String(Self.key.dropLast(4))),
        ]
        for image in invalid {
            let problem = try #require(image.problem, "\(image)")
            #expect(!problem.contains(Self.key.prefix(20)))
        }
    }
}
