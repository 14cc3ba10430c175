/// How much space the spools of a node may take (decision 0056). All results are whole mebibytes.
public enum SpoolBudget {
    /// The additional space on the system disk. All spools share half of what is free above a reserve of 10%, or 10 GiB if that is less.
    ///
    /// - Parameter reservedBytes: The size of the existing spool files, which may not be written yet.
    public static func localBytes(freeBytes: UInt64, totalBytes: UInt64, reservedBytes: UInt64) -> UInt64 {
        excess(of: excess(of: freeBytes, over: min(totalBytes / 10, 10 << 30)) / 2, over: reservedBytes)
    }

    /// The additional space on a volume. A reserve of 5%, or 64 GiB if that is less, remains for thin disks that grow.
    public static func volumeBytes(freeBytes: UInt64, totalBytes: UInt64) -> UInt64 {
        excess(of: freeBytes, over: min(totalBytes / 20, 64 << 30))
    }

    /// The size of the next segment of a spool.
    public static func growth(ofCapacity bytes: UInt64) -> UInt64 { excess(of: min(max(bytes / 2, 4 << 20), 16 << 30), over: 0) }

    private static func excess(of bytes: UInt64, over reserve: UInt64) -> UInt64 { ((bytes - min(bytes, reserve)) >> 20) << 20 }
}
