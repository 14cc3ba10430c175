import CZlib
import DiskImages

/// Reads and writes a disk in numbered blocks. Adjacent blocks share a request, and the requests of a call run concurrently.
struct BlockDevice: Sendable {
    /// The number of blocks that callers pass at once. It limits memory use and the number of concurrent requests.
    static let batchCount = 32

    let bytes: any ImageBytes
    let blockSize: Int

    /// Returns full blocks. A short last block is padded with zeros.
    func read(_ numbers: [Int]) async throws -> [Int: [UInt8]] {
        try await withThrowingTaskGroup(of: [Int: [UInt8]].self) { group in
            for run in Self.runs(numbers) {
                group.addTask {
                    let data = try await bytes.read(at: UInt64(run.lowerBound * blockSize), count: byteCount(of: run))
                    return Dictionary(uniqueKeysWithValues: zip(run, data.chunks(of: blockSize).map { $0.resized(to: blockSize) }))
                }
            }
            var blocks: [Int: [UInt8]] = [:]
            for try await part in group { blocks.merge(part) { $1 } }
            return blocks
        }
    }

    /// Like ``read(_:)``, but skips a full batch that the disk reports as zero. The query would only delay a smaller read.
    func readSparse(_ numbers: [Int]) async throws -> [Int: [UInt8]] {
        guard numbers.count >= Self.batchCount, let first = numbers.min(), let last = numbers.max() else { return try await read(numbers) }
        let run = await bytes.run(at: UInt64(first * blockSize))
        guard run.isZero, run.end >= (last + 1) * blockSize else { return try await read(numbers) }
        return Dictionary(uniqueKeysWithValues: zip(numbers, repeatElement(.zeros(blockSize), count: numbers.count)))
    }

    /// Writes full blocks, up to the end of the disk. Blocks of zeros take no space on a thin disk.
    func write(_ blocks: [Int: [UInt8]]) async throws { try await write(blocks, allocating: []) }

    /// Like ``write(_:)``, but some blocks take space even if they contain only zeros.
    func write(_ blocks: [Int: [UInt8]], allocating allocated: Set<Int>) async throws {
        let zeros = Set(blocks.filter { !allocated.contains($0.key) && $0.value.isAllZero }.keys)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for run in Self.runs(zeros) {
                group.addTask { try await bytes.zero(at: UInt64(run.lowerBound * blockSize), count: UInt64(byteCount(of: run))) }
            }
            for run in Self.runs(Set(blocks.keys).subtracting(zeros)) {
                let data = run.reduce(into: [UInt8]()) { $0 += blocks[$1] ?? [] }.resized(to: byteCount(of: run))
                group.addTask { try await bytes.write(data, at: UInt64(run.lowerBound * blockSize)) }
            }
            try await group.waitForAll()
        }
    }

    /// Fills the disk with zeros from an offset. It skips unallocated ranges, for which a thin disk would have to add metadata.
    func clear(from start: UInt64) async throws {
        var offset = start
        while offset < bytes.byteCount {
            let run = await bytes.run(at: offset)
            if !run.isZero { try await bytes.zero(at: offset, count: run.end - offset) }
            offset = run.end
        }
    }

    private func byteCount(of run: Range<Int>) -> Int { min(run.count * blockSize, Int(bytes.byteCount) - run.lowerBound * blockSize) }

    private static func runs(_ numbers: some Sequence<Int>) -> [Range<Int>] {
        numbers.sorted().reduce(into: []) { runs, number in
            if let last = runs.last, last.upperBound == number, last.count < 16 {
                runs[runs.count - 1] = last.lowerBound..<number + 1
            } else {
                runs.append(number..<number + 1)
            }
        }
    }
}

extension RandomAccessCollection where Index == Int {
    func chunks(of size: Int) -> [[Element]] { stride(from: startIndex, to: endIndex, by: size).map { Array(self[$0...].prefix(size)) } }
    var batches: [[Element]] { chunks(of: BlockDevice.batchCount) }
}

extension [UInt8] {
    static func zeros(_ count: Int) -> Self { Self(repeating: 0, count: count) }

    /// Encodes little-endian words.
    init(words: [UInt64]) { self = words.map(\.littleEndian).withUnsafeBytes { Self($0) } }

    /// The content as little-endian words.
    var words: [UInt64] {
        withUnsafeBytes { bytes in
            (0..<count / 8).map { UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: $0 * 8, as: UInt64.self)) }
        }
    }

    var checksum: UInt64 { UInt64(crc32(0, self, UInt32(count))) }

    /// Truncates, or pads with zeros.
    func resized(to size: Int) -> Self { size == count ? self : size < count ? Self(self[..<size]) : self + .zeros(size - count) }
}
