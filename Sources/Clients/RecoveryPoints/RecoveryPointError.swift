import Foundation

/// Why an operation on recovery points failed. Errors of the disks and of the `grow` function pass through unchanged.
public enum RecoveryPointError: Error, Hashable, CustomStringConvertible {
    case damaged(String)
    case unsupportedVersion(UInt64)
    case journalFull(neededByteCount: UInt64)
    case noPoint(UUID?)
    case pointInUse(UUID)
    case missingDisk(String, byteCount: UInt64)
    case invalidRequest(String)

    /// The cause and the remedy.
    public var description: String {
        switch self {
        case .damaged(let cause):
            "The recovery point journal is damaged: \(cause). Check the volume. Then use another recovery point, or re-create the replica."
        case .unsupportedVersion(let version): "The recovery point journal has the unknown format version \(version). Update this node."
        case .journalFull(let needed):
            "The recovery point journal cannot grow to \(needed >> 20) MiB. Free space on the volume, or raise the quota of the site."
        case .noPoint(let id?): "Recovery point \(id) does not exist. It may have expired. Select another recovery point."
        case .noPoint(nil): "The replica has no current recovery point. Wait for the first copy to finish."
        case .pointInUse(let id): "Recovery point \(id) is in use. Stop the test failover and try again."
        case .missingDisk(let name, let byteCount):
            "The recovery point needs a disk \(name) of at least \(byteCount) bytes. Add that disk, or select another recovery point."
        case .invalidRequest(let cause): "Invalid replication request: \(cause)."
        }
    }
}
