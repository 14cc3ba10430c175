import Executors
import Foundation
import Logging

/// How busy this node was in the last two months, and what else it measures: one file that never grows.
///
/// It has a place for each of so many things, with rings of values for two lengths of time. When all places are taken, the thing that was not measured
/// for the longest gives way. Values are floats of this machine, and nothing is synced: what a power cut takes is a few minutes of curves.
actor LoadArchive {
    /// Values at equal steps of the clock; the newest takes the place of the oldest.
    struct Ring: Sendable {
        var stepSeconds: Int
        var count: Int
        /// In the block of a thing, in bytes.
        fileprivate var offset: Int
        fileprivate var byteCount: Int { count * LoadArchive.valueCount * MemoryLayout<Float>.size }
        func step(at time: Date) -> Int { Int((time.timeIntervalSince1970 / Double(stepSeconds)).rounded(.down)) }
    }
    static let fine = Ring(stepSeconds: 300, count: 576, offset: 0)
    static let coarse = Ring(stepSeconds: 3_600, count: 1_440, offset: fine.byteCount)
    /// Of each thing at each step.
    static let valueCount = 3
    /// If the clock goes back by at most this many steps of ``fine``, recording pauses until the clock catches up.
    private static let toleratedSteps = 2

    /// Which thing has a place, and when it was measured last.
    private struct Head {
        static let byteCount = 32
        var id: UUID
        /// Of ``fine``.
        var lastStep: Int
    }
    private static let blockByteCount = coarse.offset + coarse.byteCount
    private static let magic = Array("APUS load 1\n".utf8)
    /// The heads of all places come first.
    private static let headsOffset = 64
    private let placeCount: Int
    private var blocksOffset: Int { Self.headsOffset + placeCount * Head.byteCount }

    private let thread = ThreadExecutor(label: "load-archive")
    nonisolated var unownedExecutor: UnownedSerialExecutor { thread.asUnownedSerialExecutor() }
    private let path: String
    private let logger: Logger
    private var file: FileHandle?
    private var heads: [Head?]
    private var hasFailed = false

    /// - Parameter placeCount: For as many things; each takes 24 KiB.
    init(path: String, placeCount: Int = 256, logger: Logger) {
        self.path = path
        self.placeCount = placeCount
        self.logger = logger
        heads = Array(repeating: nil, count: placeCount)
    }

    /// Keeps the means of the last minutes. The same step again overwrites.
    func record(_ values: [UUID: [Double]], at time: Date) {
        trying {
            for (id, values) in values.sorted(by: { $0.key.uuidString < $1.key.uuidString }) {
                let step = Self.fine.step(at: time)
                let place = try self.place(of: id, step)
                guard let last = heads[place]?.lastStep, step >= last else { continue }  // A clock that went back a little.
                var ring = try read(Self.fine, of: place)
                Self.put(values, into: &ring, Self.fine, at: step, after: last)
                try write(ring, to: Self.fine, of: place)
                try writeHour(from: ring, place, after: last, step)
                heads[place]?.lastStep = step
                try writeHead(of: place)
            }
        }
    }

    /// What was measured of something, by the step of the ring: the newest last, up to the present one; nil where nothing was.
    func values(of id: UUID, from ring: Ring, until time: Date) -> [[Double]?] {
        var found: [[Double]?] = []
        trying {
            guard let place = heads.firstIndex(where: { $0?.id == id }), let last = heads[place]?.lastStep else { return }
            let values = try read(ring, of: place)
            let newest = last * Self.fine.stepSeconds / ring.stepSeconds
            found = (0..<ring.count).map { back in
                let step = ring.step(at: time) - ring.count + 1 + back
                guard step <= newest, step > newest - ring.count else { return nil }
                let start = Self.index(step, in: ring)
                let these = values[start..<start + Self.valueCount]
                return these.allSatisfy(\.isNaN) ? nil : these.map { $0.isNaN ? 0 : Double($0) }
            }
        }
        return found.isEmpty ? Array(repeating: nil, count: ring.count) : found
    }

    // MARK: Values

    private static func index(_ step: Int, in ring: Ring) -> Int { (step % ring.count) * valueCount }

    /// - Parameter last: The steps between this and the new one have no value.
    private static func put(_ values: [Double], into all: inout [Float], _ ring: Ring, at step: Int, after last: Int) {
        for skipped in max(last + 1, step - ring.count + 1)..<max(step, last + 1) {
            for number in 0..<valueCount { all[index(skipped, in: ring) + number] = .nan }
        }
        for number in 0..<valueCount { all[index(step, in: ring) + number] = number < values.count ? Float(values[number]) : .nan }
    }

    /// The mean of the hour that a step belongs to, as far as it is over.
    private func writeHour(from fine: [Float], _ place: Int, after last: Int, _ step: Int) throws {
        let stepsPerHour = Self.coarse.stepSeconds / Self.fine.stepSeconds
        let hour = step / stepsPerHour
        var ring = try read(Self.coarse, of: place)
        let steps = (hour * stepsPerHour...step).map { Self.index($0, in: Self.fine) }
        let means = (0..<Self.valueCount).map { number -> Double in
            let known = steps.map { fine[$0 + number] }.filter { !$0.isNaN }
            return known.isEmpty ? .nan : Double(known.reduce(0, +)) / Double(known.count)
        }
        Self.put(means, into: &ring, Self.coarse, at: hour, after: last / stepsPerHour)
        try write(ring, to: Self.coarse, of: place)
    }

    // MARK: The file

    /// - Returns: The place of something, or that of what was not measured for the longest, emptied for it.
    private func place(of id: UUID, _ step: Int) throws -> Int {
        if let place = heads.firstIndex(where: { $0?.id == id }) {
            if let last = heads[place]?.lastStep, last - step > Self.toleratedSteps { try rewind(place, from: last, to: step) }
            return place
        }
        let place = heads.firstIndex { $0 == nil } ?? heads.indices.min { (heads[$0]?.lastStep ?? 0) < (heads[$1]?.lastStep ?? 0) } ?? 0
        heads[place] = Head(id: id, lastStep: step)
        for ring in [Self.fine, Self.coarse] {
            try write(Array(repeating: .nan, count: ring.count * Self.valueCount), to: ring, of: place)
        }
        try writeHead(of: place)
        return place
    }

    /// Discards the values that were recorded while the clock was ahead, so that recording continues at `step`.
    private func rewind(_ place: Int, from last: Int, to step: Int) throws {
        for ring in [Self.fine, Self.coarse] {
            let scale = ring.stepSeconds / Self.fine.stepSeconds
            var values = try read(ring, of: place)
            for discarded in (step / scale)...min(last / scale, step / scale + ring.count - 1) {
                for number in 0..<Self.valueCount { values[Self.index(discarded, in: ring) + number] = .nan }
            }
            try write(values, to: ring, of: place)
        }
        heads[place]?.lastStep = step
    }

    private func read(_ ring: Ring, of place: Int) throws -> [Float] {
        let data = try bytes(at: blocksOffset + place * Self.blockByteCount + ring.offset, count: ring.byteCount)
        return data.withUnsafeBytes { Array($0.bindMemory(to: Float.self)) }
    }
    private func write(_ values: [Float], to ring: Ring, of place: Int) throws {
        try write(values.withUnsafeBytes { Data($0) }, at: blocksOffset + place * Self.blockByteCount + ring.offset)
    }

    private func writeHead(of place: Int) throws {
        guard let head = heads[place] else { return }
        var data = withUnsafeBytes(of: head.id.uuid) { Data($0) }
        withUnsafeBytes(of: Int64(head.lastStep).littleEndian) { data.append(contentsOf: $0) }
        try write(data, at: Self.headsOffset + place * Head.byteCount)
    }

    private func bytes(at offset: Int, count: Int) throws -> Data {
        let file = try open()
        try file.seek(toOffset: UInt64(offset))
        guard let data = try file.read(upToCount: count), data.count == count else { throw CocoaError(.fileReadCorruptFile) }
        return data
    }
    private func write(_ data: Data, at offset: Int) throws {
        let file = try open()
        try file.seek(toOffset: UInt64(offset))
        try file.write(contentsOf: data)
    }

    /// The file with its heads, made anew when it is none of this kind.
    private func open() throws -> FileHandle {
        if let file { return file }
        let whole = UInt64(blocksOffset + placeCount * Self.blockByteCount)
        if let known = try? FileHandle(forUpdating: URL(filePath: path)), try known.seekToEnd() == whole {
            try known.seek(toOffset: 0)
            let data = try known.read(upToCount: blocksOffset) ?? Data()
            if data.starts(with: Self.magic) {
                heads = (0..<placeCount).map { place in
                    let start = Self.headsOffset + place * Head.byteCount
                    let uuid = data[start..<start + 16].withUnsafeBytes { $0.loadUnaligned(as: uuid_t.self) }
                    let step = data[start + 16..<start + 24].withUnsafeBytes { Int64(littleEndian: $0.loadUnaligned(as: Int64.self)) }
                    return step > 0 ? Head(id: UUID(uuid: uuid), lastStep: Int(step)) : nil
                }
                file = known
                return known
            }
        }
        try Data(Self.magic).write(to: URL(filePath: path))
        let fresh = try FileHandle(forUpdating: URL(filePath: path))
        try fresh.truncate(atOffset: whole)
        heads = Array(repeating: nil, count: placeCount)
        file = fresh
        return fresh
    }

    /// Curves are no reason to trouble anybody more than once.
    private func trying(_ work: () throws -> Void) {
        do {
            _ = try open()
            try work()
            hasFailed = false
        } catch {
            if !hasFailed { logger.warning("failed to save the load history", metadata: ["file": "\(path)", "reason": "\(error)"]) }
            (hasFailed, file) = (true, nil)
        }
    }
}
