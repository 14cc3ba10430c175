/// Where a disk that is not on a SAN keeps its data. Such a *backend disk* appears to the nodes as an emulated SCSI disk.
public enum DiskBackend: Hashable, Sendable, Codable {
    case local(LocalDisk)
    case rbd(RBDImage)
    case nfs(NFSFile)

    // The names in JSON; Swift would call an unlabeled value `_0`.
    enum LocalCodingKeys: String, CodingKey { case _0 = "disk" }
    enum RbdCodingKeys: String, CodingKey { case _0 = "image" }
    enum NfsCodingKeys: String, CodingKey { case _0 = "file" }

    /// The file or block device; nil for other backends.
    public var local: LocalDisk? { if case .local(let disk) = self { disk } else { nil } }
    /// The Ceph image; nil for other backends.
    public var rbd: RBDImage? { if case .rbd(let image) = self { image } else { nil } }
    /// The file on a share; nil for other backends.
    public var nfs: NFSFile? { if case .nfs(let file) = self { file } else { nil } }

    /// The path, or `POOL/IMAGE`.
    public var location: String {
        switch self {
        case .local(let disk): disk.path
        case .rbd(let image): image.name
        case .nfs(let file): file.path
        }
    }

    /// Whether a node is expected to open the disk.
    public func isAvailable(on node: NodeName) -> Bool { local.map { $0.node == node } ?? true }
}

/// A file or block device of one node.
public struct LocalDisk: Hashable, Sendable, Codable {
    public var node: NodeName
    /// An absolute path.
    public var path: String

    /// Describes a local disk.
    public init(node: NodeName, path: String) { (self.node, self.path) = (node, path) }

    /// Why the path is invalid; nil if it is valid.
    public var problem: String? {
        if path.isOneLine, path.hasPrefix("/"), !path.hasSuffix("/") { return nil }
        return "Specify the absolute path of a file or block device, such as /var/lib/apus-volumes/data.img."
    }
}

/// An image in a Ceph cluster, with the credentials to open it.
public struct RBDImage: Hashable, Sendable, Codable {
    /// Monitor addresses, one entry for each monitor, as in Ceph's mon_host option.
    public var monitors: [String]
    public var pool: String
    public var image: String
    /// Ceph user, without the client. prefix.
    public var user: String
    /// Key of the Ceph user, in base64.
    public var key: Secret

    /// Describes an image.
    public init(monitors: [String], pool: String, image: String, user: String, key: Secret) {
        self.monitors = monitors
        self.pool = pool
        self.image = image
        self.user = user
        self.key = key
    }

    /// `POOL/IMAGE`.
    public var name: String { "\(pool)/\(image)" }
}

/// A ``DiskBackend`` without its key, for API responses and configuration backups.
public struct BackendSummary: Hashable, Sendable, Codable, CustomStringConvertible {
    /// The type of storage.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable { case local, ceph, nfs }

    public var kind: Kind
    /// The path, or `POOL/IMAGE`.
    public var location: String
    /// The node of a local disk.
    public var node: NodeName?
    /// The monitors of a Ceph image.
    public var monitors: [String]?
    /// Ceph user. The key is never returned.
    public var user: String?
    /// The share of an NFS file.
    public var share: ShareName?

    /// Summarizes a backend.
    public init(_ backend: DiskBackend) {
        switch backend {
        case .local: kind = .local
        case .rbd: kind = .ceph
        case .nfs: kind = .nfs
        }
        location = backend.location
        node = backend.local?.node
        monitors = backend.rbd?.monitors
        user = backend.rbd?.user
        share = backend.nfs?.share
    }

    public var description: String {
        switch kind {
        case .local: "local disk \(location)"
        case .ceph: "Ceph image \(location)"
        case .nfs: "NFS file \(location)"
        }
    }
}
