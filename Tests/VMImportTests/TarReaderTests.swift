import Foundation
import SeededRandom
import TarArchives
import Testing

struct TarReaderTests {
    private func members(of archive: [UInt8]) throws(TarReader.Problem) -> [TarReader.Member] {
        var reader = TarReader(byteCount: UInt64(archive.count))
        while let range = reader.nextRange { try reader.consume(Array(archive[Int(range.lowerBound)..<Int(range.upperBound)])) }
        return reader.members
    }

    @Test("The reader finds every file, and damage never yields a range outside the archive", arguments: UInt64(0)..<50)
    func randomArchives(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let files = (0..<4).map { (name: "file\($0)", content: Data(repeating: $0 + 1, count: .random(in: 0...1_100, using: &random))) }
        var archive = [UInt8](tar(files))
        let found = try members(of: archive)
        #expect(found.map(\.name) == files.map(\.name))
        #expect(found.map { Data(archive[Int($0.run.lowerBound)..<Int($0.run.upperBound)]) } == files.map(\.content))

        for member in found {
            let offset = try #require([124, 131, 133, 156].randomElement(using: &random))
            archive[Int(member.run.lowerBound) - 512 + offset] = try #require((Array("07xL".utf8) + [0x80]).randomElement(using: &random))
        }
        archive.removeLast(.random(in: 0..<archive.count / 2, using: &random))
        switch Result(catching: { () throws(TarReader.Problem) in try members(of: archive) }) {
        case .success(let damaged): #expect(damaged.allSatisfy { $0.run.upperBound <= archive.count })
        case .failure(let problem): #expect(problem != .tooManyMembers)
        }
    }

    @Test("An archive with too many files is rejected")
    func limit() throws {
        let files = (0...TarReader.maximumMembers).map { (name: "\($0)", content: Data()) }
        #expect(try members(of: [UInt8](tar(files.dropLast()))).count == TarReader.maximumMembers)
        #expect(throws: TarReader.Problem.tooManyMembers) { try members(of: [UInt8](tar(files))) }
    }
}
