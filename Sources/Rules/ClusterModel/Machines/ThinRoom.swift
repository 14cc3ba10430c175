/// How much room a thin disk has on its volume.
///
/// It grows in steps, because a volume holds a limited number of extents, and before it is full, because its guest would have to wait.
public enum ThinRoom {
    private static func step(in room: UInt64, for byteCount: UInt64) -> UInt64 {
        min(max(256 << 20, min(byteCount / 16, 1 << 30), room / 2), max(64 << 30, byteCount / 64))
    }

    /// What a disk needs that has no snapshots, however much is written to it, in whole mebibytes.
    ///
    /// Beside its clusters of 64 KiB a qcow2 image has eight bytes for where each lies and two for how often it is used (docs/interop/qcow2.txt).
    public static func most(for byteCount: UInt64) -> UInt64 { wholeMebibytes(byteCount + byteCount / 6_000 + (4 << 20)) }

    /// What a new disk gets.
    ///
    /// - Parameter used: Bytes that are written to it at once, and what belongs to them.
    public static func first(for byteCount: UInt64, used: UInt64 = 0) -> UInt64 {
        min(wholeMebibytes(used + step(in: used, for: byteCount)), most(for: byteCount))
    }

    /// By how much a disk grows.
    public static func next(after room: UInt64, for byteCount: UInt64) -> UInt64 {
        let (next, most) = (step(in: room, for: byteCount), most(for: byteCount))
        // With snapshots it may need more.
        return wholeMebibytes(room < most ? min(next, most - room) : next)
    }

    /// A smaller step for a volume that lacks the space for `step`; nil if that is the smallest one.
    public static func reduced(_ step: UInt64) -> UInt64? { step > 64 << 20 ? max(wholeMebibytes(step / 4), 64 << 20) : nil }

    /// Up to where a disk is written before it gets more room. nil when it has all that it can need.
    public static func mark(in room: UInt64, for byteCount: UInt64, hasSnapshots: Bool) -> UInt64? {
        hasSnapshots || room < most(for: byteCount) ? room - min(room / 4, 512 << 20) : nil
    }

    private static func wholeMebibytes(_ byteCount: UInt64) -> UInt64 { (byteCount + (1 << 20 - 1)) / (1 << 20) * (1 << 20) }
}
