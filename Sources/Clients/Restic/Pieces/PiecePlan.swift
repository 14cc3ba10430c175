/// Selects the layout and the pieces of a disk for a new backup, and decides which of them are read.
struct PiecePlan: Sendable {
    struct Entry: Sendable {
        enum State {
            /// The parent has the same file, or the piece contains only zeros. The disk is not read.
            case skipped
            /// The piece has the parent's time and digest, and must be hashed before restic sees it.
            case uncompared
            /// restic reads the piece, which yields its digest.
            case unhashed
            /// restic reads the piece, and its digest is known.
            case hashed
        }
        var piece: Piece
        var state: State
    }

    let byteCount: UInt64
    /// The ranges that may differ from the parent: whole pieces, ascending and disjoint.
    let candidates: [Range<UInt64>]
    private let parent: PieceTable?
    private let isTracked: Bool

    /// - Parameter changes: All writes since the parent; nil if they are unknown.
    init(byteCount: UInt64, parent: PieceTable?, changes: [Range<UInt64>]?) {
        (self.byteCount, self.parent) = (byteCount, parent)
        guard let parent, parent.byteCount == byteCount, var changes else {
            (candidates, isTracked) = ([0..<byteCount], false)
            return
        }
        if parent.isLegacy, let last = parent.last { changes.append(last.range) }
        var pieces = RangeSet<UInt64>()
        for change in changes.map({ $0.clamped(to: 0..<byteCount) }) where !change.isEmpty {
            let first = PieceLayout.range(ofPiece: PieceLayout.number(at: change.lowerBound), in: byteCount)
            let last = PieceLayout.range(ofPiece: PieceLayout.number(at: change.upperBound - 1), in: byteCount)
            pieces.insert(contentsOf: first.lowerBound..<last.upperBound)
        }
        (candidates, isTracked) = (Array(pieces.ranges), true)
    }

    /// Reduces ranges to one for each piece, from its first to its last cluster with data.
    func extents(covering data: [Range<UInt64>]) -> [Range<UInt64>] {
        let cluster = PieceLayout.clusterByteCount
        var extents: [Range<UInt64>] = []
        var position: UInt64 = 0
        for range in data.sorted(by: { $0.lowerBound < $1.lowerBound }) where !range.isEmpty {
            position = max(position, range.lowerBound / cluster * cluster)
            let end = min((range.upperBound + cluster - 1) / cluster * cluster, byteCount)
            while position < end {
                let whole = PieceLayout.range(ofPiece: PieceLayout.number(at: position), in: byteCount)
                let start = extents.last?.overlaps(whole) == true ? extents.removeLast().lowerBound : position
                position = min(end, whole.upperBound)
                extents.append(start..<position)
            }
        }
        return extents
    }

    /// - Parameters:
    ///   - data: Covers every nonzero byte of ``candidates``.
    ///   - allowsSparse: Whether the sparse layout may be used.
    ///   - firstTime: The time of a piece that the parent's table lacks.
    func entries(data: [Range<UInt64>], allowsSparse: Bool, firstTime: PieceTime) -> (entries: [Entry], isSparse: Bool) {
        // The last cluster is always stored, so a restore without Apus yields an image of the right size.
        let changed = extents(covering: data + [max(byteCount, 1) - 1..<byteCount]).filter(isCandidate)
        let kept = parent?.filter { isTracked && (!$0.isZero || $0.range.upperBound == byteCount) && !isCandidate($0.range) } ?? []
        let stored = UInt64(changed.reduce(0) { $0 + $1.count } + kept.reduce(0) { $0 + $1.range.count })
        // A change of the layout makes restic read all data once, so an existing chain changes only if that is little.
        let prefersSparse = PieceLayout.isMostlyEmpty(byteCount, stored: stored) && (parent == nil || stored < byteCount / 16)
        let isSparse = allowsSparse && (parent?.isSparse == true || prefersSparse)
        let previous = parent?.isSparse == isSparse ? parent : nil

        func entry(_ extent: Range<UInt64>, digest: PieceTime?) -> Entry {
            let number = PieceLayout.number(at: extent.lowerBound)
            let range = isSparse ? extent : PieceLayout.range(ofPiece: number, in: byteCount)
            let (old, digest) = (previous?.piece(number: number), range == extent ? digest : nil)
            if let old, old.range == range {
                if old.digest == digest { return Entry(piece: old, state: .skipped) }
                if digest == nil, !isTracked { return Entry(piece: old, state: .uncompared) }
            }
            let piece = Piece(range: range, time: old?.time.next ?? firstTime, digest: digest ?? .fixed)
            return Entry(piece: piece, state: digest == nil ? .unhashed : piece.isZero ? .skipped : .hashed)
        }

        var entries = changed.map { entry($0, digest: nil) } + kept.map { entry($0.range, digest: $0.digest) }
        if !isSparse {
            var isPresent = [Bool](repeating: false, count: PieceLayout.pieceCount(of: byteCount))
            for entry in entries { isPresent[entry.piece.number] = true }
            for number in isPresent.indices where !isPresent[number] {
                entries.append(entry(PieceLayout.range(ofPiece: number, in: byteCount), digest: .zeros))
            }
        }
        entries.sort { $0.piece.range.lowerBound < $1.piece.range.lowerBound }
        return (entries, isSparse)
    }

    private func isCandidate(_ range: Range<UInt64>) -> Bool {
        let index = binarySearch(candidates) { $0.upperBound > range.lowerBound }
        return index < candidates.count && candidates[index].overlaps(range)
    }
}
