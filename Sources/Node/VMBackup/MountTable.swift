import NodeHost

/// The mounted file systems of this node.
package enum MountTable {
    private static let sharedTypes: Set<Substring> = [
        "nfs", "nfs4", "cifs", "smb3", "ceph", "gfs2", "ocfs2", "lustre", "gpfs", "beegfs", "9p", "virtiofs", "autofs",
    ]

    /// Whether `location` is a path on a file system that only this node has. Does not access the path, whose server can hang.
    ///
    /// - Parameters:
    ///   - location: A path or an address.
    ///   - table: The contents of `/proc/self/mounts`.
    package static func isLocal(
        _ location: String, in table: String? = try? HostFacts.text(of: "/proc/self/mounts")
    ) -> Bool {
        var (length, type): (Int, Substring?) = (0, nil)
        for fields in (table ?? "").split(separator: "\n").map({ $0.split(separator: " ") }) where fields.count > 2 {
            let point = fields[1].replacing("\\040", with: " ")
            // A later mount hides an earlier one at the same point.
            if (location + "/").hasPrefix(point == "/" ? "/" : point + "/"), point.count >= length {
                (length, type) = (point.count, fields[2])
            }
        }
        return type.map { !sharedTypes.contains($0) && !$0.hasPrefix("fuse.") } ?? false
    }
}
