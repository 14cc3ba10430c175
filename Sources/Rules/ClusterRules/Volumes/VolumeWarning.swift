import ClusterModel

/// A condition of a volume that needs an administrator's attention.
public enum VolumeWarning: Hashable, Sendable, CustomStringConvertible {
    case lunGrown(volume: String)
    case lowSpace(volume: String)
    case fewExtents(volume: String, limit: Int)
    /// The configuration lists the volume, but another cluster has taken it over.
    case lost(volume: String, to: VolumeOwner)

    /// The warnings about a disk that was annotated by the configuration. The space of expired deleted VMs counts as free.
    public static func all(for disk: SharedDiskStatus) -> [VolumeWarning] {
        guard case .clusterSharedVolume(_, let label) = disk.content, disk.volumeState != .unused else { return [] }
        var warnings: [VolumeWarning] = disk.grownByteCount == nil ? [] : [.lunGrown(volume: label)]
        if let free = disk.freeByteCount, free + (disk.reclaimableByteCount ?? 0) < disk.byteCount / 10 {
            warnings.append(.lowSpace(volume: label))
        }
        if let limit = disk.extentLimit, disk.extents.count > limit * 9 / 10 {
            warnings.append(.fewExtents(volume: label, limit: limit))
        }
        return warnings
    }

    /// The label of the volume.
    public var volume: String {
        switch self {
        case .lunGrown(let volume), .lowSpace(let volume), .fewExtents(let volume, _), .lost(let volume, _): volume
        }
    }

    /// The effect on the verdict of the protection report; `ok` for a notice.
    public var severity: ProtectionVerdict {
        switch self {
        case .lunGrown: .ok
        case .lowSpace, .fewExtents: .warning
        case .lost: .critical
        }
    }

    /// The condition and its remedy.
    public var description: String {
        switch self {
        case .lost(let volume, let owner):
            "Volume \(volume) was taken over by \(owner). This cluster has stopped writing to it, and its VMs on that volume cannot run. "
                + "See volumes.md: A volume was taken over."
        case .lunGrown(let volume): "The LUN of volume \(volume) has grown. To use the new space, run: apus disk grow \(volume)"
        case .lowSpace(let volume):
            "Volume \(volume) has less than 10% free space. A VM pauses when its thin disk cannot grow. "
                + "Purge deleted VMs, move disks to another volume, "
                + "or enlarge the LUN and run: apus disk grow \(volume) (with --size for a file or Ceph image)"
        case .fewExtents(let volume, let limit):
            "Volume \(volume) uses more than 90% of its \(limit) extents. A VM pauses when its thin disk cannot grow. "
                + "Move disks to another volume, which also merges their extents: apus vm move-disks NAME VOLUME"
        }
    }
}
