import ClusterAPI
import ClusterModel
import Executors
import NodeClient

/// The stand-in for an NFS export in a lab with ``LabStorage/nfs``: a directory of the host that every node has mounted.
///
/// It needs no NFS in the kernel. It has no server that could restart and no client that resends writes, so `Lab/hosts/nfs.sh` tests those.
public enum LabShare {
    /// The name of the share in the cluster.
    public static let name = ShareName(unchecked: "nas")
    /// The default size of a volume on the share. It is small, because the file is preallocated.
    public static let volumeByteCount: UInt64 = 2 << 30

    fileprivate static let share = FileShare(name: name, kind: .nfs, server: LabNetwork.sanAddress, path: "/volumes", use: .volumes)
}

extension Lab {
    /// Adds ``LabShare`` to the cluster, and creates a volume on it.
    public func makeNFSVolume(label: String, byteCount: UInt64 = LabShare.volumeByteCount) async throws(LabError) {
        let client = try runningNode().client
        try await attempt(to: "create the NFS volume \(label)") {
            _ = try await client.call(Endpoints.setShare, LabShare.name, body: ShareRequest(share: LabShare.share))
            let timeout = LabError.expired("Mounting the share", "Not all nodes have mounted it after 60 s. See: apus share list")
            try await poll(within: .seconds(60), every: .milliseconds(200), else: timeout) { () async throws -> Bool in
                let status = try await client.call(Endpoints.shares).first { $0.share.name == LabShare.name }
                return status?.nodes.values.allSatisfy { $0.state == .mounted } ?? false
            }
            let request = AddNFSVolumeRequest(share: LabShare.name, label: label, byteCount: byteCount)
            _ = try await client.call(Endpoints.addNFSVolume, body: request)
        }
    }

    /// Returns the host's path of a file that the nodes see on ``LabShare``.
    public func hostPath(ofShareFile path: String) -> String { folder.share + path.trimmingPrefix(LabShare.name.mountPoint) }
}

extension LabNode {
    /// Runs `body` while ``LabShare`` is not mounted on this node. Its mount point is then an empty, writable directory.
    ///
    /// Files that are already open keep working.
    public func withoutShare(_ body: () async throws -> Void) async throws {
        let (mountPoint, elsewhere) = (LabShare.name.mountPoint, "/mnt/unmounted-share")
        try await keeper.script(#"mkdir -p "$2"; mount --move "$1" "$2""#, [mountPoint, elsewhere])
        try await body()
        try await keeper.check(["mount", "--move", elsewhere, mountPoint])
    }

    /// Runs `body` while every access to a path on ``LabShare`` blocks on this node, as on a hard mount whose server is down.
    ///
    /// A FUSE mount that never responds covers the share. Files that are already open keep working.
    public func withHungShare(_ body: () async throws -> Void) async throws {
        let arguments = [LabShare.name.mountPoint, "/run/hung-share.pid"]
        try await keeper.script(
            """
            exec 9<>/dev/fuse
            mount --internal-only --no-mtab --no-canonicalize -t fuse -o fd=9,rootmode=40000,user_id=0,group_id=0,allow_other hung "$1"
            setsid sleep infinity </dev/null >/dev/null 2>&1 &
            echo $! >"$2"
            """, arguments)
        try await body()
        try await keeper.script(#"kill "$(cat "$2")"; umount --internal-only --no-canonicalize --lazy "$1""#, arguments)
    }
}
