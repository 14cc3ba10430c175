import ClusterModel

extension ShareName: Described { public static var schema: Schema { .operatorName } }
extension FileShare: Described {}
extension FileShare.Kind: Described {}
extension FileShare.Use: Described {}

/// The settings of a new or changed share.
public struct ShareRequest: Hashable, Described {
    /// The settings. Their name must match the name in the path.
    public var share: FileShare
    /// Password of the SMB user. If absent, the stored password is kept, provided that the server and the user are unchanged.
    public var password: Secret?
    /// If true, change an existing share. Otherwise, the request fails if a share with this name has other settings.
    public var replaces: Bool?

    public init(share: FileShare, password: Secret? = nil, replaces: Bool? = nil) {
        (self.share, self.password, self.replaces) = (share, password, replaces)
    }
}

/// A share, and its state on each node.
public struct ShareStatus: Hashable, Described {
    /// The settings, without the password.
    public var share: FileShare
    /// The location in the notation of mount, such as nas:/backups or //nas/backups.
    public var source: String
    /// Directory on the share for a backup repository, a witness or the files of volumes.
    public var directory: String
    /// What the cluster stores on the share. A share in use cannot be removed.
    public var usedBy: [String]
    /// State of the mount, by node name.
    public var nodes: [String: ShareMount]

    public init(share: FileShare, directory: String, usedBy: [String], nodes: [String: ShareMount]) {
        (self.share, source, self.directory, self.usedBy, self.nodes) = (share, share.source, directory, usedBy, nodes)
    }
}

/// The state of a share on one node.
public struct ShareMount: Hashable, Described {
    /// Whether the node can use the share.
    public enum State: String, Hashable, Described, CaseIterable {
        case mounting, mounted, failed, unknown
    }

    /// Whether the node can use the share. It is unknown if the node does not respond.
    public var state: State
    /// Cause and remedy, if the state is failed or unknown.
    public var problem: String?
    /// Free space on the share, in bytes.
    public var freeBytes: UInt64?

    public init(_ state: State, problem: String? = nil, freeBytes: UInt64? = nil) {
        (self.state, self.problem, self.freeBytes) = (state, problem, freeBytes)
    }
}

/// The mounts of one node.
public struct NodeShares: Hashable, Described {
    /// State of the mount, by share name.
    public var mounts: [String: ShareMount]

    public init(mounts: [String: ShareMount]) { self.mounts = mounts }
}
