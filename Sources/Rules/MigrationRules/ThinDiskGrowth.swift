import ClusterModel

/// Sizes a thin disk for a live migration. The disk cannot grow once the destination has opened it.
public struct ThinDiskGrowth: Hashable, Sendable {
    /// A shorter migration fits into the free space that every thin disk keeps.
    public static let shortMigration = Duration.seconds(5)

    private let allocatedBytes: UInt64
    private let diskBytes: UInt64
    private let hasSnapshots: Bool

    /// - Parameters:
    ///   - allocatedBytes: The space that the disk has on its volume.
    ///   - diskBytes: The size that the guest sees.
    ///   - hasSnapshots: With snapshots, an image can outgrow its disk.
    public init(allocatedBytes: UInt64, diskBytes: UInt64, hasSnapshots: Bool) {
        (self.allocatedBytes, self.diskBytes, self.hasSnapshots) = (allocatedBytes, diskBytes, hasSnapshots)
    }

    /// Returns the number of bytes to add, in whole MiB; 0 if the disk has enough space.
    ///
    /// - Parameters:
    ///   - writtenEnds: Readings of the highest offset written in the image, oldest first.
    ///   - interval: The time between two readings.
    ///   - firstPass: The predicted time to send the memory once. Three times as much is planned for.
    public func bytesToAdd(writtenEnds: [UInt64], every interval: Duration, firstPass: Duration) -> UInt64 {
        // The median ignores a single jump: a new QEMU reports 0 until the guest first writes near the end of the image.
        let steps = zip(writtenEnds, writtenEnds.dropFirst()).map { $1 - min($0, $1) }.sorted()
        let bytesPerSecond = steps.isEmpty ? 0 : Double(steps[steps.count / 2]) / interval.seconds
        let full = ThinRoom.most(for: diskBytes)
        let usualStep = ThinRoom.next(after: allocatedBytes, for: diskBytes)
        // Guests write in bursts that a short sample can miss, so one usual step is always kept free.
        let freeBytes = max(UInt64(min(bytesPerSecond * firstPass.seconds * 3, Double(full))), usualStep)
        let target = (writtenEnds.last ?? 0) + freeBytes
        guard target > allocatedBytes else { return 0 }
        let missing = max(((target - allocatedBytes + 0xf_ffff) >> 20) << 20, usualStep)
        return hasSnapshots ? missing : min(missing, full - min(full, allocatedBytes))
    }
}
