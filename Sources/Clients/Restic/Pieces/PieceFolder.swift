import Foundation
import NBDClient
import Synchronization

/// The disks of a machine as files that restic copies, beside its definition: see ``PieceLayout``.
final class PieceFolder: MountedFiles {
    /// A disk, and what is known of its pieces.
    private final class Disk: Sendable {
        let name: String
        let reader: NBDReader
        /// By the number of the piece.
        let times: Mutex<[PieceTime?]>
        let pieceCount: Int
        /// Of those that need not be read.
        let knownByteCount: UInt64

        init(name: String, _ reader: NBDReader, _ known: KnownPieces?) {
            self.name = name
            self.reader = reader
            pieceCount = PieceLayout.pieceCount(of: reader.byteCount)
            var times: [PieceTime?] = Array(repeating: nil, count: pieceCount)
            // Of a disk that has another size now nothing is taken for granted.
            if let known, known.times.count == pieceCount {
                times = known.times
                for change in known.changes where !change.isEmpty {
                    let size = UInt64(PieceLayout.pieceByteCount)
                    for piece in Int(change.lowerBound / size)...Int((change.upperBound - 1) / size) { times[piece] = nil }
                }
            }
            knownByteCount = min(UInt64(times.count { $0 != nil }) * UInt64(PieceLayout.pieceByteCount), reader.byteCount)
            self.times = Mutex(times)
        }

        func byteCount(ofPiece number: Int) -> Int {
            min(PieceLayout.pieceByteCount, Int(clamping: reader.byteCount - UInt64(number) * UInt64(PieceLayout.pieceByteCount)))
        }
    }

    /// What is known of a disk without reading it: what its pieces were in the last backup, and where it was written since.
    struct KnownPieces: Sendable {
        var times: [PieceTime]
        var changes: [Range<UInt64>]
    }

    /// What a number stands for. Number 1 is the root, and the small files follow.
    private enum File {
        case root
        case small(Int)
        case disk(Int)
        case folder(disk: Int, Int)
        case piece(disk: Int, Int)
        case times(disk: Int)

        init?(_ number: UInt64) {
            let (disk, index) = (Int(number >> 44) - 1, Int(number & (1 << 40 - 1)))
            switch (number >> 40 & 15, disk) {
            case (0, -1) where number == 1: self = .root
            case (0, -1) where number > 1: self = .small(index - 2)
            case (0, 0...): self = .disk(disk)
            case (1, 0...): self = .folder(disk: disk, index)
            case (2, 0...): self = .piece(disk: disk, index)
            case (3, 0...): self = .times(disk: disk)
            default: return nil
            }
        }
        var number: UInt64 {
            func place(_ disk: Int, _ kind: UInt64, _ index: Int) -> UInt64 { UInt64(disk + 1) << 44 | kind << 40 | UInt64(index) }
            return switch self {
            case .root: 1
            case .small(let index): UInt64(index + 2)
            case .disk(let disk): place(disk, 0, 0)
            case .folder(let disk, let index): place(disk, 1, index)
            case .piece(let disk, let index): place(disk, 2, index)
            case .times(let disk): place(disk, 3, 0)
            }
        }
    }
    static let root: UInt64 = 1
    /// How the definition is called. No disk has a dot in its name.
    static let definitionName = "vm.yaml"
    static let protectionName = "protection.json"
    /// The same of the UEFI variables, with what a TPM keeps behind them.
    static let variablesName = "uefi-variables.bin"
    static func timesName(of disk: String) -> String { disk + ".times" }

    private let disks: [Disk]
    private let smallFiles: [(name: String, bytes: [UInt8], time: PieceTime)]
    /// Another one for each backup, so that restic reads what it is the time of.
    private let now: PieceTime
    private let progress: @Sendable (UInt64) -> Void
    private struct State {
        var readByteCount: UInt64 = 0
        var questionCount = 0
        var problem: (any Error)?
    }
    private let state = Mutex(State())

    /// - Parameters:
    ///   - files: What lies beside the disks, by name.
    ///   - disks: By their names.
    ///   - known: Of disks that need not be read as a whole.
    ///   - progress: Bytes of all disks that are known or were read.
    init(
        files: [String: [UInt8]], disks: [String: NBDReader] = [:], known: [String: KnownPieces] = [:], asOf date: Date,
        progress: @escaping @Sendable (UInt64) -> Void = { _ in }
    ) {
        self.disks = disks.sorted { $0.key < $1.key }.map { Disk(name: $0.key, $0.value, known[$0.key]) }
        now = PieceTime(sinceEpoch: UInt64(max(date.timeIntervalSince1970, 0) * 1_000_000) * 1_000)
        smallFiles = files.sorted { $0.key < $1.key }.map { ($0.key, $0.value, $0.value.withUnsafeBytes { PieceTime(of: $0) }) }
        self.progress = progress
    }

    /// The total size of all files.
    var byteCount: UInt64 {
        smallFiles.reduce(0) { $0 + UInt64($1.bytes.count) } + disks.reduce(0) { $0 + $1.reader.byteCount + UInt64($1.pieceCount * 8) }
    }
    /// The first that went wrong with a disk: restic only hears that there was an error.
    var problem: (any Error)? { state.withLock { $0.problem } }
    /// How much was read to know what has changed.
    var readByteCount: UInt64 { state.withLock { $0.readByteCount } }
    /// Rises as long as restic works.
    var questionCount: Int { state.withLock { $0.questionCount } }

    func facts(of file: UInt64) throws(MountFailure) -> MountedFacts {
        state.withLock { $0.questionCount += 1 }
        switch File(file) {
        case .root, .disk, .folder: return MountedFacts(isFolder: true, time: .fixed)
        case .small(let index):
            guard smallFiles.indices.contains(index) else { throw .missing }
            return MountedFacts(isFolder: false, byteCount: UInt64(smallFiles[index].bytes.count), time: smallFiles[index].time)
        case .piece(let disk, let index):
            guard disks.indices.contains(disk), index < disks[disk].pieceCount else { throw .missing }
            return MountedFacts(
                isFolder: false, byteCount: UInt64(disks[disk].byteCount(ofPiece: index)), time: try time(of: disks[disk], index))
        case .times(let disk):
            guard disks.indices.contains(disk) else { throw .missing }
            return MountedFacts(isFolder: false, byteCount: UInt64(disks[disk].pieceCount * 8), time: now)
        case nil: throw .missing
        }
    }

    /// Reads the piece, the first time.
    private func time(of disk: Disk, _ index: Int) throws(MountFailure) -> PieceTime {
        let byteCount = disk.byteCount(ofPiece: index)
        let (time, isNew) = try disk.times.withLock { (times) throws(MountFailure) -> (PieceTime, Bool) in
            if let known = times[index] { return (known, false) }
            let memory = UnsafeMutableRawBufferPointer.allocate(byteCount: byteCount, alignment: 4_096)
            defer { memory.deallocate() }
            try read(disk, at: UInt64(index) * UInt64(PieceLayout.pieceByteCount), into: memory)
            let time = PieceTime(of: UnsafeRawBufferPointer(memory))
            times[index] = time
            return (time, true)
        }
        if isNew {
            progress(
                state.withLock { state in
                    state.readByteCount += UInt64(byteCount)
                    return disks.reduce(state.readByteCount) { $0 + $1.knownByteCount }
                })
        }
        return time
    }

    private func read(_ disk: Disk, at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(MountFailure) {
        do { try disk.reader.read(at: offset, into: buffer) } catch {
            state.withLock { if $0.problem == nil { $0.problem = error } }
            throw .unreadable
        }
    }

    func file(named name: String, in folder: UInt64) throws(MountFailure) -> UInt64 {
        switch File(folder) {
        case .root:
            if let index = smallFiles.firstIndex(where: { $0.name == name }) { return File.small(index).number }
            if let disk = disks.firstIndex(where: { $0.name == name }) { return File.disk(disk).number }
            if let disk = disks.firstIndex(where: { Self.timesName(of: $0.name) == name }) { return File.times(disk: disk).number }
        case .disk(let disk):
            if let index = Int(name, radix: 16), entry(index, of: folder)?.name == name { return File.folder(disk: disk, index).number }
        case .folder(let disk, let index):
            let piece = UInt64(name, radix: 16).map { Int(clamping: $0 / UInt64(PieceLayout.pieceByteCount)) } ?? -1
            if entry(piece - index * PieceLayout.piecesInFolder, of: folder)?.name == name {
                return File.piece(disk: disk, piece).number
            }
        case .small, .piece, .times, nil: break
        }
        throw .missing
    }

    func entry(_ position: Int, of folder: UInt64) -> (name: String, file: UInt64, isFolder: Bool)? {
        guard position >= 0 else { return nil }
        switch File(folder) {
        case .root:
            if position < smallFiles.count { return (smallFiles[position].name, File.small(position).number, false) }
            let disk = position - smallFiles.count
            if disks.indices.contains(disk) { return (disks[disk].name, File.disk(disk).number, true) }
            let times = disk - disks.count
            return disks.indices.contains(times) ? (Self.timesName(of: disks[times].name), File.times(disk: times).number, false) : nil
        case .disk(let disk):
            guard disks.indices.contains(disk), position * PieceLayout.piecesInFolder < disks[disk].pieceCount else { return nil }
            return (PieceLayout.folder(position), File.folder(disk: disk, position).number, true)
        case .folder(let disk, let index):
            let piece = index * PieceLayout.piecesInFolder + position
            guard disks.indices.contains(disk), position < PieceLayout.piecesInFolder, piece < disks[disk].pieceCount else { return nil }
            return (PieceLayout.name(ofPiece: piece), File.piece(disk: disk, piece).number, false)
        case .small, .piece, .times, nil: return nil
        }
    }

    func read(_ file: UInt64, at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(MountFailure) {
        switch File(file) {
        case .small(let index):
            guard smallFiles.indices.contains(index) else { throw .missing }
            buffer.copyBytes(from: smallFiles[index].bytes[Int(offset)..<Int(offset) + buffer.count])
        case .piece(let disk, let index):
            guard disks.indices.contains(disk) else { throw .missing }
            try read(disks[disk], at: UInt64(index) * UInt64(PieceLayout.pieceByteCount) + offset, into: buffer)
        case .times(let disk):
            guard disks.indices.contains(disk) else { throw .missing }
            // Those that nobody has asked for yet are found out now.
            for place in buffer.indices {
                let (piece, byte) = (Int(offset) + place).quotientAndRemainder(dividingBy: 8)
                buffer[place] = UInt8(truncatingIfNeeded: try time(of: disks[disk], piece).sinceEpoch >> UInt64(56 - 8 * byte))
            }
        default: throw .unreadable
        }
    }
}
