import SCSI

/// Both copies of a disk's partition table as they were found, and what to make of them.
struct PartitionTableCopies: Sendable {
    enum Copy: Hashable, Sendable {
        case absent
        case damaged(String)
        case valid(PartitionTable)

        /// The table describes a disk that is larger than this one.
        static let truncated = Copy.damaged("it describes a larger disk")

        var table: PartitionTable? { if case .valid(let table) = self { table } else { nil } }
    }
    var primary: Copy
    var backup: Copy

    /// The table that counts.
    ///
    /// The primary copy is written first, so when both can be read it is at least as new. When it cannot, a write was torn or the block
    /// is bad, and the backup holds the state before or after that write; both are states the disk was meant to have.
    var table: PartitionTable? { primary.table ?? backup.table }

    /// What has to be written again, in words; empty when both copies agree.
    var defects: [String] {
        guard let table else { return [] }
        return [("primary", primary), ("backup", backup)].compactMap { name, copy in
            switch copy {
            case .absent: "the \(name) partition table is missing"
            case .damaged(let reason): "the \(name) partition table is damaged: \(reason)"
            case .valid(let other): other == table ? nil : "the \(name) partition table is out of date"
            }
        }
    }
}
