/// The storage that a lab offers for volumes.
public enum LabStorage: String, Hashable, Sendable, Codable, CaseIterable {
    /// The LUNs of an iSCSI target.
    case iscsi
    /// The images of a Ceph cluster. There is no witness disk.
    case ceph
    /// Both the iSCSI target and Ceph.
    case mixed
    /// Files of a single node.
    case local
    /// Files on ``LabShare``. The iSCSI target has the witness disk and any further volume.
    case nfs

    /// Whether new local volumes are directories instead of files.
    @TaskLocal public static var createsDirectories = false

    public var hasSAN: Bool { self == .iscsi || self == .mixed || self == .nfs }
    public var hasCeph: Bool { self == .ceph || self == .mixed }

    /// The size of the smallest cluster that can fail over, or 1 for local storage.
    public var usualNodeCount: Int {
        switch self {
        case .iscsi, .mixed, .nfs: 2
        case .ceph: 3
        case .local: 1
        }
    }
}

/// The layout of a lab's Ceph cluster. By default, the member `san` runs one monitor and one OSD.
public struct CephOptions: Hashable, Sendable, Codable {
    /// Whether `san` runs a manager. Without one, Ceph reports neither its usage nor the state of its placement groups.
    public var hasManager: Bool
    /// Whether each node runs a monitor and an OSD instead of `san`. The pool then has up to three replicas.
    public var isHyperconverged: Bool

    public init(hasManager: Bool = false, isHyperconverged: Bool = false) {
        (self.hasManager, self.isHyperconverged) = (hasManager, isHyperconverged)
    }
}
