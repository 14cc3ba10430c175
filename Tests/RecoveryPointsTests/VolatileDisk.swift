import DiskImages
import SeededRandom
import Synchronization

/// The power supply of some disks. It fails after a chosen number of writes and flushes.
final class Power: Sendable {
    struct Failure: Error {}
    private let remaining = Mutex(Int.max)

    func fail(after count: Int) { remaining.withLock { $0 = count } }
    func restore() { fail(after: .max) }

    func draw() throws {
        try remaining.withLock {
            guard $0 > 0 else { throw Failure() }
            $0 -= 1
        }
    }
}

/// A disk in memory with a write cache. After a power failure, each unflushed sector has its old content or any of the written ones.
final class VolatileDisk: ImageBytes {
    static let sector = 64

    private struct State {
        var content: [UInt8]
        /// The earlier content of the sectors that were written since the last flush.
        var versions: [Int: [[UInt8]]] = [:]
        var flushCount = 0
    }

    let blockByteCount = VolatileDisk.sector
    private let power: Power
    private let state: Mutex<State>

    init(byteCount: Int, power: Power) {
        self.power = power
        state = Mutex(State(content: filled(byteCount)))
    }

    var content: [UInt8] { state.withLock { $0.content } }
    var byteCount: UInt64 { UInt64(content.count) }
    var isFlushed: Bool { state.withLock { $0.versions.isEmpty } }
    var flushCount: Int { state.withLock { $0.flushCount } }

    func grow(to byteCount: Int, with byte: UInt8 = 0) { state.withLock { $0.content += filled(byteCount - $0.content.count, byte) } }
    func truncate(to byteCount: UInt64) { state.withLock { $0.content = Array($0.content.prefix(Int(byteCount))) } }
    func corrupt(at offset: Int) { state.withLock { $0.content[offset] ^= 1 } }

    func loseCache(using random: inout SeededGenerator) {
        let lossRate = [20, 300, 1_000][random.below(3)]
        // Sometimes the journal's headers overtake the writes before them.
        let spared = random.chance(500) ? 2 * Replica.block : 0
        state.withLock { state in
            for (offset, versions) in state.versions.sorted(by: { $0.key < $1.key }) where offset >= spared && random.chance(lossRate) {
                state.content.overwrite(versions[random.below(versions.count)], at: offset)
            }
            state.versions = [:]
        }
    }

    func read(at offset: UInt64, count: Int) async throws -> [UInt8] {
        await Task.yield()
        return state.withLock { Array($0.content[Int(offset)..<Int(offset) + count]) }
    }

    func run(at offset: UInt64) async -> ImageRun {
        let bytes = content
        let starts = stride(from: Int(offset), to: bytes.count, by: Self.sector)
        let end = UInt64(starts.first { !Array(bytes[$0..<$0 + Self.sector]).isAllZero } ?? bytes.count)
        return end > offset ? ImageRun(isZero: true, end: end) : ImageRun(isZero: false, end: byteCount)
    }

    func write(_ bytes: [UInt8], at offset: UInt64) async throws {
        precondition(Int(offset) % Self.sector == 0 && bytes.count % Self.sector == 0, "\(bytes.count) bytes at \(offset)")
        state.withLock { state in
            for start in stride(from: Int(offset), to: Int(offset) + bytes.count, by: Self.sector) {
                state.versions[start, default: []].append(Array(state.content[start..<start + Self.sector]))
            }
            state.content.overwrite(bytes, at: Int(offset))
        }
        // A failed write reaches the cache too, so the sequence of concurrent writes does not affect a seeded run.
        try power.draw()
    }

    func zero(at offset: UInt64, count: UInt64) async throws { try await write(filled(Int(count)), at: offset) }

    func synchronize() async throws {
        try power.draw()
        state.withLock {
            $0.versions = [:]
            $0.flushCount += 1
        }
    }
}

func filled(_ count: Int, _ byte: UInt8 = 0) -> [UInt8] { [UInt8](repeating: byte, count: count) }

extension [UInt8] {
    mutating func overwrite(_ bytes: [UInt8], at offset: Int) {
        withUnsafeMutableBytes { target in
            bytes.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: target[offset...]).copyMemory(from: $0) }
        }
    }
}
