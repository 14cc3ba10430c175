/// A change to a disk that QEMU has seen completed, and that the relay holds.
public struct DiskOperation: Sendable {
    /// The effect of an operation.
    public enum Action: Sendable {
        case write(SharedBytes)
        /// With `keepsSpace`, the range stays allocated.
        case zero(keepsSpace: Bool)
        case discard
        /// All earlier operations, on all disks, must be durable before a later one begins.
        case flush
    }

    /// A flush.
    public static let flush = DiskOperation(.flush, disk: "", range: 0..<0)

    /// The effect.
    public let action: Action
    /// The ``CheckpointDisk/name``.
    public let disk: String
    /// The affected bytes.
    public let range: Range<UInt64>

    /// Creates an operation. The data of a write must have the length of the range.
    public init(_ action: Action, disk: String, range: Range<UInt64>) { (self.action, self.disk, self.range) = (action, disk, range) }

    /// Whether the action is a flush.
    public var isFlush: Bool { if case .flush = action { true } else { false } }

    /// The bytes that the operation counts toward the limits. The fixed part bounds the number of small operations.
    public var cost: Int { if case .write(let data) = action { data.count + 4_096 } else { 4_096 } }

    /// Applies the operation to bytes that were read from its disk at `offset`. A discard leaves them unchanged, as a disk may.
    public func apply(to bytes: SharedBytes, at offset: UInt64) {
        let common = range.clamped(to: offset..<offset + UInt64(bytes.count))
        guard !common.isEmpty else { return }
        let target = bytes[Int(common.lowerBound - offset)..<Int(common.upperBound - offset)]
        switch action {
        case .write(let data):
            target.copy(from: data[Int(common.lowerBound - range.lowerBound)..<Int(common.upperBound - range.lowerBound)])
        case .zero: target.withBuffer { _ = $0.initializeMemory(as: UInt8.self, repeating: 0) }
        case .discard, .flush: break
        }
    }

    /// Splits operations into consecutive runs in which no byte is changed twice.
    ///
    /// Repeating a partly written run only writes the same data again. A standby that knows the source's current run can therefore
    /// replay from its start without replacing newer data, and the disk is crash-consistent at every moment of the replay.
    public static func runs(of operations: [DiskOperation]) -> [Range<Int>] {
        var runs: [Range<Int>] = []
        var start = 0
        var splitter = RunSplitter()
        for (index, operation) in operations.enumerated() where splitter.beginsRun(operation) {
            runs.append(start..<index)
            start = index
        }
        return start < operations.count ? runs + [start..<operations.count] : runs
    }
}

/// Finds the boundaries of ``DiskOperation/runs(of:)`` while the operations arrive.
public struct RunSplitter: Sendable {
    private var changed: [String: DisjointRanges] = [:]

    /// Begins the first run.
    public init() {}

    /// Adds an operation, and returns whether it overlaps the current run, and so begins the next one.
    public mutating func beginsRun(_ operation: DiskOperation) -> Bool {
        if operation.range.isEmpty || changed[operation.disk, default: DisjointRanges()].insert(operation.range) { return false }
        changed = [operation.disk: DisjointRanges(sorted: [operation.range])]
        return true
    }
}

private struct DisjointRanges {
    var sorted: [Range<UInt64>] = []

    /// Adds a range, unless it overlaps one of the others.
    mutating func insert(_ range: Range<UInt64>) -> Bool {
        var (low, high) = (0, sorted.count)
        while low < high {
            let middle = (low + high) / 2
            if sorted[middle].upperBound <= range.lowerBound { low = middle + 1 } else { high = middle }
        }
        guard low == sorted.count || sorted[low].lowerBound >= range.upperBound else { return false }
        sorted.insert(range, at: low)
        return true
    }
}
