import Foundation
import SeededRandom
import Testing

@testable import QEMU

@Suite("The state file of a TPM")
struct TPMStateFileTests {
    /// The start of a header that swtpm 0.7.1 wrote: 1,315 bytes of permanent state at offset 192, in a section of 2,048.
    private static let permanent: [UInt8] = [
        0x6e, 0x69, 0x6c, 0x6d, 0x70, 0x74, 0x77, 0x73, 1, 0, 0xc0, 0, 0xc0, 0, 0, 0, 0x23, 0x05, 0, 0, 0, 0x08, 0, 0,
    ]
    /// Its entry for 8,986 bytes of volatile state at offset 2,240.
    private static let volatile: [UInt8] = [0xc0, 0x08, 0, 0, 0x1a, 0x23, 0, 0, 0, 0x40, 0, 0]
    private static let state = 192..<1_507

    private static func file(_ header: [UInt8], using generator: inout SeededGenerator) -> [UInt8] {
        header + [UInt8](repeating: 0, count: 192 - header.count) + (192..<16_384).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
    }

    @Test("A changed byte makes a difference unless it is unused", arguments: UInt64(0)..<4)
    func comparison(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let bytes = Self.file(Self.permanent, using: &generator)
        let original = try #require(TPMStateFile(bytes))
        #expect(original.usedBlocks == Array(bytes.prefix(4_096)))
        let positions = Array(0..<28) + [192, 1_506, 1_507] + (0..<50).map { _ in Int.random(in: 192..<4_096, using: &generator) }
        for position in positions {
            var changed = original.usedBlocks
            changed[position] ^= UInt8.random(in: 1...255, using: &generator)
            // Bytes 20 to 23 are the size of the section.
            let isUsed = position < 20 || (24..<28).contains(position) || Self.state.contains(position)
            #expect((TPMStateFile(changed)?.hasSameState(as: original) == true) == !isUsed, "byte \(position)")
        }
    }

    @Test("An empty or truncated file is rejected")
    func truncated() {
        var generator = SeededGenerator(seed: 1)
        let bytes = Self.file(Self.permanent, using: &generator)
        for count in [0, 12, 191, 1_506] { #expect(TPMStateFile(Array(bytes.prefix(count))) == nil) }
        #expect(TPMStateFile(Array(bytes.prefix(1_507))) != nil)
        #expect(TPMStateFile([UInt8](repeating: 0, count: 4_096)) == nil)
    }

    @Test("A boot discards the volatile state of an interrupted migration, and changes nothing else")
    func interruptedSave() throws {
        var generator = SeededGenerator(seed: 2)
        let interrupted = Self.file(Self.permanent + Self.volatile, using: &generator)
        var clean = interrupted
        clean.replaceSubrange(24..<36, with: [UInt8](repeating: 0, count: 12))
        let foreign = [0] + interrupted.dropFirst()
        let url = FileManager.default.temporaryDirectory.appending(path: "apus-tpm-\(UUID())")
        defer { unlink(url.path) }
        for (before, after) in [(interrupted, clean), (clean, clean), (foreign, foreign)] {
            try Data(before).write(to: url)
            try MachineTPM.discardVolatileState(in: url.path)
            #expect(try [UInt8](Data(contentsOf: url)) == after)
        }
    }
}
