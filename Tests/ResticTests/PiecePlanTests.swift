import Foundation
import Testing

@testable import Restic

/// Goal: restic never skips a piece whose content differs from the parent, whatever the layouts and sizes of a chain are.
@Suite("The pieces of a backup")
struct PiecePlanTests {
    private static let cluster = PieceLayout.clusterByteCount

    private static func table(_ words: [UInt64]) -> PieceTable? { PieceTable(table: words.map(\.bigEndian).withUnsafeBytes { Data($0) }) }

    @Test("a chain with random writes, discards and resizes stores all data", arguments: 1...UInt64(8))
    func chain(seed: UInt64) throws {
        var generator = seed
        func random(_ limit: UInt64) -> UInt64 {
            generator = generator &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return (generator >> 24) % limit
        }
        var size: UInt64 = 41 << 20
        var clusters: [UInt64: UInt64] = [:]
        var parent: PieceTable?
        func digest(_ range: Range<UInt64>) -> PieceTime {
            let sum: UInt64 = clusters.reduce(0) { $0 + (range.contains($1.key) ? $1.value : 0) }
            return sum == 0 && range.count == PieceLayout.pieceByteCount ? .zeros : PieceTime(number: sum + UInt64(range.count))
        }
        for round in 0..<12 {
            if round == 4 { size += 9 << 30 } else if random(4) == 0 { size += 1 << 20 }
            var changed: [UInt64] = clusters.keys.sorted().filter { _ in random(3) == 0 }
            changed += [random(640) * Self.cluster, random(640) * Self.cluster, size - (1 + random(99)) * Self.cluster]
            for offset in changed { clusters[offset] = random(3) == 0 ? nil : 1 + random(1 << 40) }
            let plan = PiecePlan(byteCount: size, parent: parent, changes: random(3) == 0 ? nil : changed.map { $0..<$0 + 1 })
            let result = plan.entries(data: clusters.keys.map { $0..<$0 + Self.cluster }, allowsSparse: random(5) > 0, firstTime: .fixed)
            var words: [UInt64] = [PieceTable.version, result.isSparse ? 1 : 0, size, UInt64(result.entries.count)]
            for entry in result.entries {
                var piece = entry.piece
                let actual = digest(piece.range)
                if entry.state == .uncompared, piece.digest != actual { piece.time = piece.time.next }
                if entry.state == .skipped || entry.state == .hashed { #expect(piece.digest == actual) }
                let old = parent?.isSparse == result.isSparse ? parent?.piece(number: piece.number) : nil
                if old?.range == piece.range, old?.time == piece.time {
                    #expect(old?.digest == actual)
                } else {
                    #expect(entry.state != .skipped || piece.isZero, "restic would read a released piece")
                }
                words += [piece.range.lowerBound, UInt64(piece.range.count), piece.time.sinceEpoch, actual.sinceEpoch]
            }
            let table = try #require(Self.table(words))
            for offset in clusters.keys { #expect(table.piece(number: PieceLayout.number(at: offset))?.range.contains(offset) == true) }
            let stored: Int = table.reduce(0) { $0 + $1.range.count }
            #expect(table.last?.range.upperBound == size)
            #expect(table.isSparse ? table.count <= clusters.count + 1 : stored == size)
            parent = table
        }
    }

    @Test("a truncated table, an unknown version and a piece beyond the disk are rejected")
    func malformed() {
        #expect(Self.table([1, 1, 512, 1, 0, 512, 0, 0])?.count == 1)
        let tables: [[UInt64]] = [[], [1, 1, 512, 1], [2, 1, 512, 0], [1, 1, 512, 1, 0, .max, 0, 0], [1, 1, 512, 1, .max, 1, 0, 0]]
        for words in tables { #expect(Self.table(words) == nil) }
    }
}
