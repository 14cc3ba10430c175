extension ThinImage {
    static let clusterBytes: UInt64 = 64 << 10
    /// The range of a disk that one L2 table maps.
    static let bytesPerTable: UInt64 = 512 << 20

    /// The qcow2 options with which a snapshot operation reads and writes each metadata table only once (decision 0025).
    public struct SnapshotOptions: Sendable {
        let l2CacheBytes: UInt64
        let refcountCacheBytes: UInt64

        /// - Parameter allocatedBytes: The space of the image on its volume.
        public init(allocatedBytes: UInt64) {
            l2CacheBytes = max(allocatedBytes / 8_192, 1 << 30)
            // A refcount block covers 2 GiB. QEMU hashes the evenly spaced blocks modulo the cache size, so a prime avoids collisions.
            var blocks = (allocatedBytes >> 31) * 5 / 4 + 5
            while (2..<blocks).contains(where: { blocks % $0 == 0 }) { blocks += 1 }
            refcountCacheBytes = blocks * clusterBytes
        }

        /// Members of a JSON object.
        public var members: [String] {
            wholeTables + [
                #""l2-cache-size":\#(l2CacheBytes)"#, #""refcount-cache-size":\#(refcountCacheBytes)"#, #""pass-discard-snapshot":false"#,
            ]
        }
    }

    /// Without this option, QEMU transfers each L2 table in 16 requests if its cache does not cover the nominal size of the disk.
    static let wholeTables = [#""l2-cache-entry-size":\#(clusterBytes)"#]

    var snapshotOptions: SnapshotOptions { SnapshotOptions(allocatedBytes: ((room as? GrowingBytes)?.space ?? room).byteCount) }

    /// The fields of a qcow2 header (docs/interop/qcow2.txt).
    struct HeaderFields {
        let bytes: [UInt8]
        var isQcow2: Bool { field(0..<4) == 0x5146_49fb }
        var clusterBits: UInt64 { field(20..<24) }
        var guestByteCount: UInt64 { field(24..<32) }
        var l1EntryCount: UInt64 { field(36..<40) }
        var l1Offset: UInt64 { field(40..<48) }
        var snapshotCount: UInt64 { field(60..<64) }

        private func field(_ range: Range<Int>) -> UInt64 { bytes[range].reduce(0) { $0 << 8 | UInt64($1) } }
    }

    func readHeader() async throws -> HeaderFields { HeaderFields(bytes: try await room.read(at: 0, count: 4_096)) }

    /// Counts the active L2 tables. If QEMU has the image open, the result is an estimate.
    ///
    /// - Returns: nil if the header is not that of a qcow2 image with clusters of 64 KiB.
    public func tableCount() async throws -> UInt64? {
        guard room.byteCount >= 4_096 else { return nil }
        let header = try await readHeader()
        let (length, offset, block) = (header.l1EntryCount * 8, header.l1Offset, UInt64(room.blockByteCount))
        let padded = (length + block - 1) / block * block
        guard header.isQcow2, header.clusterBits == 16, (1...4 << 20).contains(length), offset <= room.byteCount,
            padded <= room.byteCount - offset
        else { return nil }
        return try await room.read(at: offset, count: Int(padded)).withUnsafeBytes { table in
            UInt64(stride(from: 0, to: Int(length), by: 8).count { table.loadUnaligned(fromByteOffset: $0, as: UInt64.self) != 0 })
        }
    }

    /// Measures the median time to read one table from the volume.
    public func tableLatency() async throws -> Duration {
        var samples: [Duration] = []
        for index: UInt64 in 0..<5 {
            let start = ContinuousClock.now
            _ = try await room.read(at: room.byteCount / Self.clusterBytes / 5 * index * Self.clusterBytes, count: Int(Self.clusterBytes))
            samples.append(start.duration(to: .now))
        }
        return samples.sorted()[2]
    }

    /// The size of an image with these data clusters and L2 tables, including its refcounts, header and L1 table.
    static func byteCount(clusters: UInt64, tables: UInt64) -> UInt64 { (clusters + tables) * (clusterBytes + 3) + (4 << 20) }
}
