import ClusterModel
import Foundation

/// Why the replicated configuration could not be opened, read or changed. Whatever was asked for did not happen, not even in part.
public enum StoreError: Error, Hashable, CustomStringConvertible {
    /// A change that breaks the rules of the log, such as a promise that falls or an entry that leaves a gap. A defect of the caller.
    case contradiction(String)
    /// What is on the disk cannot be trusted. ``ConfigurationStore/quarantine(folder:)`` puts it aside.
    case damaged(path: String, reason: String)
    /// The disk is full; the change was rolled back, and the store goes on once there is room.
    case full(path: String, freeBytes: UInt64)
    /// Another process has the database open.
    case inUse(path: String)
    /// The file is there, and it is not a configuration of Apus.
    case foreign(path: String, what: String)
    /// The configuration of another cluster, or of another node.
    case otherOwner(path: String, cluster: UUID, node: NodeID)
    /// Written by a newer Apus.
    case newer(path: String, version: Int, known: Int)
    /// The operating system or SQLite refused. What the disk holds of a failed write or sync is unknown until it is written anew.
    case inputOutput(path: String, reason: String)
    /// ``ConfigurationStore/close()`` was called.
    case closed(path: String)

    public var description: String {
        switch self {
        case .contradiction(let what):
            "The cluster configuration rejected a change that contradicts its log: \(what). Nothing was changed. This is a bug in Apus. "
                + "Report it."
        case .damaged(let path, let reason):
            "The cluster configuration in \(path) is damaged: \(reason). Move it aside so that this node fetches a new copy from the "
                + "other nodes, and check the disk that stores it."
        case .full(let path, let free):
            "The file system of \(path) is full (\(free >> 10) KiB free). The change was not saved. Free at least 64 MiB on it."
        case .inUse(let path):
            "Another process has \(path) open. Only one node service can use this directory. Run `fuser -v \(path)` to find the process."
        case .foreign(let path, let what):
            "\(path) is not an Apus cluster configuration: \(what). The file was not changed. Move it away, or use another state "
                + "directory."
        case .otherOwner(let path, let cluster, let node):
            "\(path) belongs to node \(node) of cluster \(cluster.uuidString.lowercased()). The file was not changed. Move it away, or "
                + "use a separate state directory for this node."
        case .newer(let path, let version, let known):
            "\(path) has format version \(version), but this version of Apus supports only up to \(known). The file was not changed. "
                + "Install the version of Apus that wrote it, or a newer one."
        case .inputOutput(let path, let reason):
            "The cluster configuration in \(path) cannot be read or written: \(reason). Check the disk. This copy is not used until it "
                + "has been rewritten successfully."
        case .closed(let path):
            "The cluster configuration in \(path) was closed."
        }
    }
}
