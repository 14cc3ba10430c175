import SeededRandom
import Testing

@testable import DiskImages

@Suite("Paths in a guest")
struct GuestPathTests {
    @Test("The text of a path selects the same bytes", arguments: UInt64(0)..<4)
    func roundTrip(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let common = Array("a%4 \\:\n\"é".utf8)
        for _ in 0..<200 {
            var path = try #require(GuestPath("/"))
            for _ in 0..<random.below(4) {
                let name = (0...random.below(5)).map { _ in
                    random.chance(800) ? common[random.below(common.count)] : UInt8(1 + random.below(255))
                }
                if !name.contains(UInt8(ascii: "/")) { path = path.appending(name) }
            }
            #expect(GuestPath(path.description) == path, "\(path)")
        }
    }

    @Test("Windows paths have a drive, and plain paths are not decoded")
    func forms() {
        #expect(GuestPath("c:\\Users\\anna")?.description == "C:/Users/anna")
        #expect(GuestPath("/a%41//b\\c/")?.description == "/a%41/b\\c/")
        #expect(GuestPath("file:///caf%E9")?.names == [[0x63, 0x61, 0x66, 0xe9]])
    }

    @Test("Other text is rejected", arguments: ["", "etc", "C:", "file://etc", "file:///a%", "file:///a%0", "file:///a%zz", "file:///%00"])
    func invalid(text: String) { #expect(GuestPath(text) == nil) }
}
