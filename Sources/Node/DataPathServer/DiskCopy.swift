import DataPath
import Glibc
import NBD

/// Brings another place up to date with a machine's disk while the machine uses it.
///
/// The disk is copied from its start. What is written meanwhile, through whichever connection, goes to both places, and is answered when it is in both:
/// once the end is reached they are the same for as long as this goes on. Writes wait for those that overlap them, so that both places get them in one
/// order. A QEMU opens the disk anew to have it copied, and writes through the connection that it had until it changes over.
final class DiskCopy {
    private let source: DataPathExport
    private let target: DataPathExport
    private let sourceUnit: DiskUnit
    private let targetUnit: DiskUnit
    private let open: OpenExport
    private let noteChange: () -> Void
    private let client = DiskRequest.Client()
    private let bufferOwner: BufferPool.Owner
    /// Connections that want it.
    private var userCount = 0

    private var byteCount: UInt64 = 0
    /// What is being copied now.
    private var step: Range<UInt64>?
    private var writes: [Int: Range<UInt64>] = [:]
    private var nextWrite = 0
    private var waiting: [(range: Range<UInt64>, begin: () -> Void)] = []
    private var problem: String?
    /// Both places are the same, and somebody may count on it.
    private(set) var isComplete = false

    private static let stepByteCount: UInt64 = 1 << 20

    /// The copy that an export asks for: the one that is made already, or a new one. Whoever gets it calls ``leave()`` when he needs it no more.
    ///
    /// - Parameter noteChange: Called when there is news for the node service.
    /// - Returns: nil where none is wanted.
    static func join(
        of source: DataPathExport, _ open: OpenExport, unit: (DataPathExport) -> DiskUnit, noteChange: @escaping () -> Void
    ) -> DiskCopy? {
        guard let place = source.copy, let target = DataPathExport(place, byteCount: source.byteCount), target.byteCount == source.byteCount
        else { return nil }
        let isMade = open.copy.map { $0.isUnderWay && $0.source == source } ?? false
        let copy = (isMade ? open.copy : nil) ?? DiskCopy(of: source, to: target, open, unit, noteChange)
        copy.userCount += 1
        open.copy = copy
        copy.goOn()
        return copy
    }

    private init(
        of source: DataPathExport, to target: DataPathExport, _ open: OpenExport, _ unit: (DataPathExport) -> DiskUnit,
        _ noteChange: @escaping () -> Void
    ) {
        self.source = source
        self.target = target
        sourceUnit = unit(source)
        targetUnit = unit(target)
        bufferOwner = sourceUnit.link.buffers.makeOwner()
        self.open = open
        self.noteChange = noteChange
        targetUnit.openCount += 1
        open.note(DataPathStatus.Export.Copy())
    }

    /// Only when nothing of it is under way any more: then the other place can be given to somebody else.
    deinit {
        targetUnit.openCount -= 1
        // Another one may have taken its place.
        if open.copy == nil { open.note(nil) }
        noteChange()
    }

    func leave() {
        userCount -= 1
        guard userCount == 0 else { return }
        client.isOver = true
        // What others write goes on, to the disk alone.
        problem = problem ?? "the copy was canceled"
        letGoOn()
    }

    /// Whether writes go to the other place, too.
    private var isUnderWay: Bool { problem == nil }

    // MARK: What is written

    /// Whether what is written to an export must go to both places.
    func covers(_ export: DataPathExport) -> Bool { isUnderWay && source.continues(export) }

    /// Changes both places.
    func submit(
        _ work: DiskRequest.Work, of client: DiskRequest.Client, at offset: UInt64, count: Int, isDurable: Bool, memory: DiskMemory?,
        reply: @escaping (NBDError?) -> Void
    ) {
        let range = offset..<offset + UInt64(count)
        let number = nextWrite
        nextWrite += 1
        let begin = { [unowned self] in
            writes[number] = range
            let done = { [self] (error: NBDError?) in
                writes[number] = nil
                letGoOn()
                goOn()
                reply(error)
            }
            inBoth(reply: done) { unit, export, reply in
                unit.submit(work, of: client, export, at: offset, count: count, isDurable: isDurable, memory: memory, reply: reply)
            }
        }
        if isFree(range), !waiting.contains(where: { $0.range.overlaps(range) }) { begin() } else { waiting.append((range, begin)) }
    }

    func flush(of client: DiskRequest.Client, reply: @escaping (NBDError?) -> Void) {
        inBoth(reply: reply) { unit, _, reply in
            unit.submit(DiskRequest(.flush, of: client, byteOffset: 0, byteCount: 0, isDurable: true, reply: reply))
        }
    }

    private func inBoth(
        reply: @escaping (NBDError?) -> Void, _ submit: (DiskUnit, DataPathExport, @escaping (NBDError?) -> Void) -> Void
    ) {
        // It may have been given up while this waited.
        guard isUnderWay else { return submit(sourceUnit, source, reply) }
        var (left, problem): (Int, NBDError?) = (2, nil)
        func answer(_ error: NBDError?) {
            problem = problem ?? error
            left -= 1
            if left == 0 { reply(problem) }
        }
        submit(sourceUnit, source, answer)
        submit(targetUnit, target) { [self] error in answer(error.flatMap { mustTell($0) ? $0 : nil }) }
    }

    /// The other place did not take something.
    ///
    /// - Returns: Whether whoever wrote it must be told. While the copy is not complete nobody counts on it.
    private func mustTell(_ error: NBDError) -> Bool {
        guard !isComplete else { return true }
        give(up: "a write to the destination volume failed (\(error))")
        return false
    }

    private func isFree(_ range: Range<UInt64>) -> Bool {
        step?.overlaps(range) != true && !writes.values.contains { $0.overlaps(range) }
    }

    private func letGoOn() {
        let all = waiting
        waiting = []
        for entry in all {
            if isFree(entry.range), !waiting.contains(where: { $0.range.overlaps(entry.range) }) {
                entry.begin()
            } else {
                waiting.append(entry)
            }
        }
    }

    // MARK: The copy

    func goOn() {
        guard step == nil, problem == nil, !isComplete, !client.isOver, open.loneWriteCount == 0 else { return }
        guard byteCount < source.byteCount else { return finish() }
        let next = byteCount..<min(byteCount + Self.stepByteCount, source.byteCount)
        // Whatever is written there now comes back here.
        guard !writes.values.contains(where: { $0.overlaps(next) }) else { return }
        step = next
        let memory = DiskMemory(byteCount: next.count, for: bufferOwner)
        sourceUnit.submit(.read, of: client, source, at: next.lowerBound, count: next.count, memory: memory) { [self] error in
            if let error { return give(up: "the source disk cannot be read (\(error))") }
            targetUnit.submit(
                memory.isZero ? .zero(keepsRoom: false) : .write, of: client, target, at: next.lowerBound, count: next.count, memory: memory
            ) { [self] error in
                if let error { return give(up: "a write to the destination volume failed (\(error))") }
                byteCount = next.upperBound
                step = nil
                tell()
                letGoOn()
                goOn()
            }
        }
    }

    /// What was copied must be on the medium before anybody counts on it; what the machine writes it makes durable itself, in both places.
    private func finish() {
        step = source.byteCount..<source.byteCount
        targetUnit.submit(
            DiskRequest(.flush, of: client, byteOffset: 0, byteCount: 0, isDurable: true) { [self] error in
                step = nil
                if let error { return give(up: "flushing the destination volume failed (\(error))") }
                isComplete = true
                tell()
                noteChange()
            })
    }

    private func give(up reason: String) {
        step = nil
        if problem == nil {
            problem = reason
            tell()
            noteChange()
        }
        letGoOn()
    }

    private func tell() {
        guard open.copy === self else { return }
        var copy = DataPathStatus.Export.Copy()
        // All of it only when it is durable.
        copy.byteCount = isComplete ? source.byteCount : min(byteCount, source.byteCount - 1)
        copy.problem = problem
        open.note(copy)
    }
}

extension DiskMemory {
    fileprivate var isZero: Bool {
        // Each byte is the one before it.
        guard let start = bytes.baseAddress, bytes[0] == 0 else { return false }
        return memcmp(start, start + 1, bytes.count - 1) == 0
    }
}
