import SCSI

extension SharedDisk {
    /// Reads both copies. `head` holds the first bytes of the disk, which normally include the primary copy.
    func partitionTableCopies(head: [UInt8]) async throws(SharedDiskError) -> PartitionTableCopies {
        let primary = head[blockByteCount..<2 * blockByteCount]
        var last = capacity.blockCount - 1
        // The primary header locates the backup, which stays in place when the LUN grows. A damaged header is reported below.
        if let header = try? PartitionTableHeader(parsing: primary, at: 1, blockCount: .max) {
            // The last block of this disk then holds an outdated backup or a guest's data.
            guard header.otherCopy <= last else { return PartitionTableCopies(primary: .truncated, backup: .truncated) }
            if (header.otherCopy + 1) * UInt64(blockByteCount) >= VolumeLayout.smallestDisk { last = header.otherCopy }
        }
        let backup = try await read(byteOffset: last * UInt64(blockByteCount), count: blockByteCount)[...]
        return PartitionTableCopies(
            primary: try await partitionTable(headerBlock: 1, header: primary, blockCount: last + 1, head: head),
            backup: try await partitionTable(headerBlock: last, header: backup, blockCount: last + 1, head: head))
    }

    private func partitionTable(
        headerBlock: UInt64, header bytes: ArraySlice<UInt8>, blockCount: UInt64, head: [UInt8]
    ) async throws(SharedDiskError) -> PartitionTableCopies.Copy {
        do {
            guard let header = try PartitionTableHeader(parsing: bytes, at: headerBlock, blockCount: blockCount) else {
                return .absent
            }
            let count = (header.entriesByteCount + blockByteCount - 1) / blockByteCount * blockByteCount
            let block = UInt64(blockByteCount)
            guard header.entriesBlock < capacity.blockCount, UInt64(count) / block <= capacity.blockCount - header.entriesBlock else {
                return .damaged("its entries are outside the disk")
            }
            let offset = header.entriesBlock * block
            let entries =
                offset + UInt64(count) <= head.count
                ? head[Int(offset)..<Int(offset) + count] : try await read(byteOffset: offset, count: count)[...]
            return .valid(try PartitionTable(header: header, entries: entries, blockByteCount: blockByteCount, blockCount: blockCount))
        } catch let error as MalformedData {
            return .damaged(error.problem)
        } catch let error as SharedDiskError {
            throw error
        } catch {
            return .damaged("\(error)")
        }
    }

    /// Writes both copies, the primary first: until its last block is on the medium the backup holds the state before.
    func write(_ table: PartitionTable) async throws(SharedDiskError) {
        let image = table.encoded()
        try await patient.writePrimary(image)
        try await patient.writeBackup(image, table)
    }

    func writePrimary(_ image: PartitionTable.Image) async throws(SharedDiskError) {
        try await write(byteOffset: UInt64(2 * blockByteCount), bytes: image.entries, durable: true)
        try await write(byteOffset: UInt64(blockByteCount), bytes: image.primaryHeader, durable: true)
        try await write(byteOffset: 0, bytes: image.protectiveMBR, durable: true)
    }

    func writeBackup(_ image: PartitionTable.Image, _ table: PartitionTable) async throws(SharedDiskError) {
        try await write(byteOffset: table.backupEntriesBlock * UInt64(blockByteCount), bytes: image.entries, durable: true)
        try await write(byteOffset: (table.blockCount - 1) * UInt64(blockByteCount), bytes: image.backupHeader, durable: true)
    }
}
