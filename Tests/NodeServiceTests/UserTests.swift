import ClusterModel
import Foundation
import TestSupport
import Testing

@testable import ClusterAdmin
@testable import NodeUsers

@Suite("Passwords and the history that a node keeps")
struct UserTests {
    @Test("A hash knows its password, however its letters are composed, and no other")
    func hashes() throws {
        let hash = try PasswordHash.make(of: Secret("päss wörd"))
        #expect(try hash.matches(Secret("pa\u{308}ss wo\u{308}rd")) && !hash.matches(Secret("pass word")))
        #expect(try PasswordHash.make(of: Secret("päss wörd")).key != hash.key)
        #expect(try !PasswordHash.ofNobody.matches(Secret("")))
    }

    @Test("Events are kept once, found from any place backwards, and half a line harms nothing")
    func archive() throws {
        let folder = try TemporaryPath.directory("archive")
        func events(_ numbers: ClosedRange<UInt64>) -> [ClusterEvent] {
            numbers.map {
                ClusterEvent(
                    id: $0, time: WallTime(milliseconds: 0), node: nil, kind: .noted, severity: .information, cause: nil, sentence: "\($0)")
            }
        }
        var archive = EventArchive(folder: folder.path)
        try archive.add(events(1...20))
        // Another service goes on with the same file.
        archive = EventArchive(folder: folder.path)
        try archive.add(events(11...30))
        #expect(archive.events(before: 31, atMost: 100).map(\.id) == Array(1...30))
        #expect(archive.events(before: 8, atMost: 3).map(\.id) == [5, 6, 7])
        #expect(archive.events(before: 1, atMost: 3).isEmpty)
        let file = try FileHandle(forWritingTo: URL(filePath: folder.path + "/events.jsonl"))
        try file.seekToEnd()
        try file.write(contentsOf: Data("{\"id\":3".utf8))
        try file.close()
        archive = EventArchive(folder: folder.path)
        try archive.add(events(31...31))
        #expect(archive.events(before: 99, atMost: 3).map(\.id) == [30, 31])
    }
}
