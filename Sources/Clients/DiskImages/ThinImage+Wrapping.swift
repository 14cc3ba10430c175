extension ThinImage {
    /// Turns a raw disk into an image without reading or moving its data, durably.
    ///
    /// The receiver's space gets the qcow2 metadata. The image is valid when the raw disk directly follows that space.
    ///
    /// - Parameter byteCount: The size of the raw disk.
    public func writeMetadata(forRawDiskOf byteCount: UInt64) async throws {
        let layout = WrappedLayout(metadataBytes: room.byteCount, guestBytes: byteCount)
        guard room.byteCount.isMultiple(of: Self.clusterBytes), layout.tablesEnd <= layout.firstData else {
            throw ImageProblem("The disk", "needs more than \(room.byteCount) bytes for its qcow2 tables.")
        }
        let clustersPerWrite: UInt64 = 16
        for first in stride(from: 0, to: layout.tablesEnd, by: Int(clustersPerWrite)) {
            try Task.checkCancellation()
            var bytes: [UInt8] = []
            for cluster in first..<min(first + clustersPerWrite, layout.tablesEnd) { bytes += layout.content(ofCluster: cluster) }
            try await room.write(bytes, at: first * Self.clusterBytes)
        }
        try await room.synchronize()
    }
}

/// A fully allocated qcow2 version 3 image (docs/interop/qcow2.txt). All positions are cluster numbers.
///
/// The sequence is: header, refcount table, L1 table, refcount blocks, L2 tables, free clusters, guest data.
struct WrappedLayout {
    private static let clusterBytes = ThinImage.clusterBytes
    private static let entriesPerTable = clusterBytes / 8
    private static let refcountsPerBlock = clusterBytes / 2
    /// QCOW_OFLAG_COPIED: the cluster has the refcount 1.
    private static let copied: UInt64 = 1 << 63

    let guestBytes: UInt64
    let firstData: UInt64
    private let dataCount: UInt64
    private let refcountTable: Range<UInt64>
    private let l1Table: Range<UInt64>
    private let refcountBlocks: Range<UInt64>
    private let l2Tables: Range<UInt64>

    var tablesEnd: UInt64 { l2Tables.upperBound }

    init(metadataBytes: UInt64, guestBytes: UInt64) {
        func divide(_ count: UInt64, by unit: UInt64) -> UInt64 { (count + unit - 1) / unit }
        func clusters(_ count: UInt64, after previous: Range<UInt64>) -> Range<UInt64> { previous.upperBound..<previous.upperBound + count }
        self.guestBytes = guestBytes
        firstData = metadataBytes / Self.clusterBytes
        dataCount = divide(guestBytes, by: Self.clusterBytes)
        let blockCount = divide(firstData + dataCount, by: Self.refcountsPerBlock)
        let tableCount = divide(dataCount, by: Self.entriesPerTable)
        // A snapshot can double the image, and a larger refcount table would have to be moved.
        refcountTable = clusters(divide(3 * blockCount, by: Self.entriesPerTable), after: 0..<1)
        l1Table = clusters(divide(tableCount, by: Self.entriesPerTable), after: refcountTable)
        refcountBlocks = clusters(blockCount, after: l1Table)
        l2Tables = clusters(tableCount, after: refcountBlocks)
    }

    func content(ofCluster cluster: UInt64) -> [UInt8] {
        switch cluster {
        case refcountTable: table(cluster - refcountTable.lowerBound, pointingTo: refcountBlocks, flags: 0)
        case l1Table: table(cluster - l1Table.lowerBound, pointingTo: l2Tables, flags: Self.copied)
        case refcountBlocks: refcountBlock(cluster - refcountBlocks.lowerBound)
        case l2Tables: table(cluster - l2Tables.lowerBound, pointingTo: firstData..<firstData + dataCount, flags: Self.copied)
        default: header
        }
    }

    private var header: [UInt8] {
        var bytes = [UInt8](repeating: 0, count: Int(Self.clusterBytes))
        func set(_ field: Range<Int>, _ value: UInt64) {
            bytes.replaceSubrange(field, with: withUnsafeBytes(of: value.bigEndian) { Array($0.suffix(field.count)) })
        }
        set(0..<4, 0x5146_49fb)  // magic
        set(4..<8, 3)  // version
        set(20..<24, UInt64(Self.clusterBytes.trailingZeroBitCount))  // cluster_bits
        set(24..<32, guestBytes)  // size
        set(36..<40, UInt64(l2Tables.count))  // l1_size
        set(40..<48, l1Table.lowerBound * Self.clusterBytes)  // l1_table_offset
        set(48..<56, refcountTable.lowerBound * Self.clusterBytes)  // refcount_table_offset
        set(56..<60, UInt64(refcountTable.count))  // refcount_table_clusters
        set(96..<100, 4)  // refcount_order
        set(100..<104, 104)  // header_length
        return bytes
    }

    /// One cluster of a table with an entry for each cluster of `targets`.
    private func table(_ index: UInt64, pointingTo targets: Range<UInt64>, flags: UInt64) -> [UInt8] {
        var entries = [UInt64](repeating: 0, count: Int(Self.entriesPerTable))
        let first = targets.lowerBound + index * Self.entriesPerTable
        let count = Int(min(targets.upperBound - min(first, targets.upperBound), Self.entriesPerTable))
        let step = Self.clusterBytes
        var (position, entry) = (0, flags | first * step)
        while position < count {
            entries[position] = entry.bigEndian
            (position, entry) = (position + 1, entry + step)
        }
        return entries.withUnsafeBytes { Array($0) }
    }

    private func refcountBlock(_ index: UInt64) -> [UInt8] {
        let covered = index * Self.refcountsPerBlock..<(index + 1) * Self.refcountsPerBlock
        var refcounts = [UInt16](repeating: 0, count: covered.count)
        for used in [0..<tablesEnd, firstData..<firstData + dataCount].map({ $0.clamped(to: covered) }) {
            let start = Int(used.lowerBound - covered.lowerBound)
            refcounts.replaceSubrange(start..<start + used.count, with: [UInt16](repeating: UInt16(1).bigEndian, count: used.count))
        }
        return refcounts.withUnsafeBytes { Array($0) }
    }
}
