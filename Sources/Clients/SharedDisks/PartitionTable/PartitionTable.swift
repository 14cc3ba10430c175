import ClusterModel
import Foundation
import SCSI

/// The content of a GUID partition table (UEFI 2.10 chapter 5), whichever copy it came from.
public struct PartitionTable: Hashable, Sendable {
    public struct Partition: Hashable, Sendable {
        /// Index in the table's array of entries.
        public var slot: Int
        public var type: UUID
        public var id: UUID
        public var firstBlock: UInt64
        /// Inclusive, as on the disk.
        public var lastBlock: UInt64
        public var attributes: UInt64
        /// At most ``nameLimit`` UTF-16 units.
        public var name: String

        public init(
            slot: Int, type: UUID, id: UUID, firstBlock: UInt64, lastBlock: UInt64, attributes: UInt64 = 0, name: String
        ) {
            self.slot = slot
            self.type = type
            self.id = id
            self.firstBlock = firstBlock
            self.lastBlock = lastBlock
            self.attributes = attributes
            self.name = name
        }
    }

    /// What an entry has room for, in UTF-16 units.
    public static let nameLimit = 36
    /// The number of entries of a table that every release can read.
    static let smallEntryCount = VolumeLimits.legacyExtentCount + 1
    /// The number of entries of a table that has outgrown the small size. They fill the reserved space at each end.
    static let largeEntryCount = VolumeLimits.extentCount + 1
    static let entryByteCount = 128
    /// At both ends of the disk: MBR, header and entries, and room besides.
    static let reservedByteCount: UInt64 = 1 << 20

    public var diskID: UUID
    public var blockByteCount: Int
    /// The size that the table describes; its backup is in the last block. The disk can be larger.
    public var blockCount: UInt64
    /// In ascending order of slots.
    public var partitions: [Partition]

    public init(diskID: UUID, blockByteCount: Int, blockCount: UInt64, partitions: [Partition] = []) {
        self.diskID = diskID
        self.blockByteCount = blockByteCount
        self.blockCount = blockCount
        self.partitions = partitions
    }

    var byteCount: UInt64 { blockCount * UInt64(blockByteCount) }
    var entryCount: Int { partitions.contains { $0.slot >= Self.smallEntryCount } ? Self.largeEntryCount : Self.smallEntryCount }
    var entryBlockCount: UInt64 { UInt64(entryCount * Self.entryByteCount / blockByteCount) }
    /// Everything starts on a whole MiB.
    var firstUsableBlock: UInt64 { Self.reservedByteCount / UInt64(blockByteCount) }
    var lastUsableBlock: UInt64 {
        let blocksPerMiB = UInt64((1 << 20) / blockByteCount)
        return (blockCount / blocksPerMiB - Self.reservedByteCount / (1 << 20)) * blocksPerMiB - 1
    }
    var backupEntriesBlock: UInt64 { blockCount - 1 - entryBlockCount }

    /// The runs of blocks that no partition has, nor any of those given, in ascending order.
    func freeRuns(besides given: [ClosedRange<UInt64>] = []) -> [ClosedRange<UInt64>] {
        var runs: [ClosedRange<UInt64>] = []
        var next = firstUsableBlock
        let taken = partitions.map { $0.firstBlock...$0.lastBlock } + given
        for run in taken.sorted(by: { $0.lowerBound < $1.lowerBound }) where run.lowerBound <= lastUsableBlock {
            if run.lowerBound > next { runs.append(next...run.lowerBound - 1) }
            next = max(next, run.upperBound + 1)
        }
        if next <= lastUsableBlock { runs.append(next...lastUsableBlock) }
        return runs
    }
}

extension UUID {
    /// UEFI writes the first three fields of a GUID little-endian (appendix A), the rest as they stand.
    var guidBytes: [UInt8] {
        let b = uuid
        return [b.3, b.2, b.1, b.0, b.5, b.4, b.7, b.6, b.8, b.9, b.10, b.11, b.12, b.13, b.14, b.15]
    }

    /// Needs sixteen bytes.
    init(guid slice: ArraySlice<UInt8>) {
        let b = [UInt8](slice)
        precondition(b.count == 16, "a GUID of \(b.count) bytes")
        self.init(
            uuid: (b[3], b[2], b[1], b[0], b[5], b[4], b[7], b[6], b[8], b[9], b[10], b[11], b[12], b[13], b[14], b[15]))
    }

    var bytes: [UInt8] { Swift.withUnsafeBytes(of: uuid) { [UInt8]($0) } }

    /// Needs sixteen bytes, in the order of the text form.
    init(bytes slice: ArraySlice<UInt8>) {
        let b = [UInt8](slice)
        precondition(b.count == 16, "a UUID of \(b.count) bytes")
        self.init(
            uuid: (b[0], b[1], b[2], b[3], b[4], b[5], b[6], b[7], b[8], b[9], b[10], b[11], b[12], b[13], b[14], b[15]))
    }
}
