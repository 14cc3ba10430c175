import Testing

@testable import Ceph

@Suite("Writes to a full pool") struct FullPoolRuleTests {
    /// Each element is the value of all bytes in one block.
    private func admits(_ new: [UInt8], over old: [UInt8], _ rule: inout FullPoolRule) -> Bool {
        func bytes(_ blocks: [UInt8]) -> [UInt8] { blocks.reduce(into: []) { $0 += [UInt8](repeating: $1, count: 4_096) } }
        return bytes(new).withUnsafeBytes { data in bytes(old).withUnsafeBytes { rule.admits(data, at: 0, over: $0) } }
    }

    @Test("Every pattern of five blocks passes for free only if it fills no hole") func patterns() {
        func blocks(_ bits: Int) -> [UInt8] { (0..<5).map { UInt8(bits >> $0 & 1) } }
        for old in 0..<32 {
            for new in [0, 5, 31] {
                var rule = FullPoolRule()
                let isAdmitted = admits(blocks(new), over: blocks(old), &rule)
                #expect(isAdmitted == (old != 0 || new != 31))
                let charged = FullPoolRule().reserveByteCount - rule.reserveByteCount
                #expect(charged == (isAdmitted ? (5 - old.nonzeroBitCount) * 4_096 : 0))
            }
        }
    }

    @Test("Only table updates use the reserve, and overwrites outlast it") func reserve() {
        var rule = FullPoolRule()
        let hole = [UInt8](repeating: 0, count: 16)
        #expect(!admits([1] + hole, over: [1] + hole, &rule))
        #expect((0..<600).count { _ in admits([1] + hole[1...], over: hole, &rule) } == 512)
        #expect(admits([UInt8](repeating: 2, count: 256), over: [UInt8](repeating: 1, count: 256), &rule))
    }

    @Test("A sector is judged by the block around it") func sector() {
        var rule = FullPoolRule()
        #expect(FullPoolRule.blocks(of: 4_608..<5_120, imageByteCount: 1 << 20) == 4_096..<8_192)
        #expect(FullPoolRule.blocks(of: 4_608..<5_120, imageByteCount: 5_120) == 4_096..<5_120)
        for first: UInt8 in [0, 1] {
            let current = [first] + [UInt8](repeating: 0, count: 4_095)
            let isAdmitted = [UInt8](repeating: 1, count: 512).withUnsafeBytes { data in
                current.withUnsafeBytes { rule.admits(data, at: 512, over: $0) }
            }
            #expect(isAdmitted == (first == 1))
        }
    }

    @Test("Only the ends of an image are metadata") func metadata() {
        let size: UInt64 = 64 << 40
        let offsets: [UInt64] = [0, 17 << 20 - 512, 17 << 20, size - 1 << 20 - 512, size - 1 << 20]
        #expect(offsets.map { FullPoolRule.isMetadata($0..<$0 + 512, imageByteCount: size) } == [true, true, false, false, true])
    }
}
