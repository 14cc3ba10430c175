import Foundation
import Logging
import TestSupport
import Testing

@testable import NodeMonitoring

@Suite("The load of two months in a file that never grows")
struct LoadArchiveTests {
    private let start = Date(timeIntervalSince1970: 1_800_000_000)
    private let web = UUID()

    private func with(_ body: (String) async throws -> Void) async throws {
        let folder = try TemporaryPath.directory("load")
        try await body(folder.path + "/load")
    }
    private func archive(_ path: String, places: Int = 4) -> LoadArchive {
        LoadArchive(path: path, placeCount: places, logger: Logger(label: "test"))
    }
    private func size(_ path: String) throws -> Int { try #require(FileManager.default.attributesOfItem(atPath: path)[.size] as? Int) }

    @Test("Values are there again after a restart, with gaps where nothing was measured, and as means of hours")
    func restart() async throws {
        try await with { path in
            let first = archive(path)
            for step in 0..<24 where step != 5 { await first.record([web: [Double(step), 1]], at: start + Double(step * 300)) }
            let size = try size(path)
            let end = start + 23 * 300
            let second = archive(path)
            let fine = await second.values(of: web, from: LoadArchive.fine, until: end).suffix(25)
            #expect(fine.map { $0?[0] } == [nil] + (0..<24).map { $0 == 5 ? nil : Double($0) })
            let hours = await second.values(of: web, from: LoadArchive.coarse, until: end).suffix(3)
            // 1,800,000,000 is the beginning of an hour.
            #expect(hours.map { $0?[0] } == [nil, 61.0 / 11, 17.5].map { $0.map { Double(Float($0)) } })
            #expect(await second.values(of: UUID(), from: LoadArchive.fine, until: end).allSatisfy { $0 == nil })
            #expect(try self.size(path) == size)
        }
    }

    @Test("After weeks off, nothing old is taken for new; a clock that was far ahead ends no curve")
    func gaps() async throws {
        try await with { path in
            let archive = archive(path)
            await archive.record([web: [7]], at: start)
            let later = start + 40 * 86_400
            await archive.record([web: [8]], at: later)
            let fine = await archive.values(of: web, from: LoadArchive.fine, until: later)
            #expect(fine.compactMap { $0?[0] } == [8])
            let hours = await archive.values(of: web, from: LoadArchive.coarse, until: later)
            #expect(hours.compactMap { $0?[0] } == [7, 8])
            await archive.record([web: [9]], at: start + 60 * 86_400 * 365)
            await archive.record([web: [10]], at: later + 300)
            #expect(await archive.values(of: web, from: LoadArchive.fine, until: later + 300).last??[0] == 10)
        }
    }

    @Test("Recording continues after a clock that was hours ahead is corrected, and earlier values remain", arguments: [5.0, 100.0])
    func correctedClock(hoursAhead: Double) async throws {
        try await with { path in
            let archive = archive(path)
            let (corrected, ahead) = (start + 3_600, start + hoursAhead * 3_600)
            await archive.record([web: [1]], at: start)
            await archive.record([web: [2]], at: ahead)
            await archive.record([web: [3]], at: corrected)
            let fine = await archive.values(of: web, from: LoadArchive.fine, until: corrected)
            #expect(fine.last??[0] == 3)
            let hours = await archive.values(of: web, from: LoadArchive.coarse, until: ahead)
            #expect(hours.compactMap { $0?[0] } == [1, 3])
        }
    }

    @Test("Where all places are taken, the thing that was measured last the longest ago gives way; another file is made anew")
    func places() async throws {
        try await with { path in
            try Data("something else".utf8).write(to: URL(filePath: path))
            let archive = archive(path, places: 2)
            let others = [UUID(), UUID()]
            for (step, id) in ([web] + others).enumerated() { await archive.record([id: [1]], at: start + Double(step * 300)) }
            let end = start + 600
            #expect(await archive.values(of: web, from: LoadArchive.fine, until: end).allSatisfy { $0 == nil })
            for id in others { #expect(await archive.values(of: id, from: LoadArchive.fine, until: end).contains { $0 != nil }) }
        }
    }
}
