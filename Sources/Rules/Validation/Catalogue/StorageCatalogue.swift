/// Whether the disks obey the commands that decide which node may write.
public enum StorageCatalogue {
    public static let tests = [
        allDisks, sharedDisks, identity, foreignContent, hostUse, space, witnessSize, latency, throughput, register, reserve, conflict,
        preempt, preemptAndAbort, clear, registrationLimit, persistence, arbitration, defence, contest, failover, simultaneousFailover,
        coherence,
        fencedWrites, flush, atomicity, shareVisibility, shareLocks, shareSync, shareRename, cephAccess, cephPool, cephTimeouts,
        cephFencing, nfsExport, nfsLocks, nfsWrites, nfsCoherence, nfsFencing, encryption,
    ]

    public static let allDisks = ValidationTest(
        .storage, "all-disks", "All disks", proves: "The report lists the disks that each node can access, and their content.",
        cure: "Check the array's access list and the node's sessions to the array.")
    public static let sharedDisks = ValidationTest(
        .storage, "shared-disks", "Potential cluster disks",
        proves: "All nodes see the same disks, and each disk appears once regardless of the number of paths.",
        cure: "Give every node access to the same LUNs on the array.")
    public static let identity = ValidationTest(
        .storage, "identity", "Vital product data",
        proves: "Each disk has a unique, stable identifier that is the same on every node.",
        cure: "Give each LUN a unique serial number on the array. A cloned LUN needs a new one.")
    public static let foreignContent = ValidationTest(
        .storage, "foreign-content", "Existing data on disks",
        proves: "No disk that the cluster could use contains data from another system.",
        cure: "Use another disk. If the data is no longer needed, overwrite the disk with apus disk init --force.")
    public static let hostUse = ValidationTest(
        .storage, "host-use", "Host use of shared disks",
        proves: "No host uses LVM volumes, RAID arrays or partitions that guests created on the shared disks.",
        cure: "Exclude the disk from the host's storage tools. See install.md: Hide guest disks from the host.")
    public static let space = ValidationTest(
        .storage, "space", "Free space on volumes", proves: "The shared disks have free space, and no volume is nearly full.",
        cure: "Enlarge the LUN, add a volume, or move VM disks to another volume.")
    public static let witnessSize = ValidationTest(
        .storage, "witness-size", "Witness size", proves: "The disk that would become the witness is large enough.",
        cure: "Enlarge the first shared disk, or choose another one with --witness disk:ID.")
    public static let latency = ValidationTest(
        .storage, "latency", "Disk latency", proves: "Each node reads and writes each disk with acceptable latency.",
        needs: [.testableDisk], disturbance: .scratch,
        cure: "Compare the nodes. If one node is slow, check its paths. If all nodes are slow, check the array.")
    public static let throughput = ValidationTest(
        .storage, "throughput", "Disk throughput", proves: "The report lists the read throughput of each disk on each node.",
        needs: [.testableDisk], disturbance: .diskLoad,
        cure: "Compare the link speed, paths and queue depth of the slower node with those of the other nodes.")

    // Persistent reservations, one primitive after the other (SPC-4 5.13, 6.15, 6.16).
    public static let register = reservation(
        "register", "Reservations: register", proves: "Each node can register its key, and all keys can be read.")
    public static let reserve = reservation(
        "reserve", "Reservations: reserve",
        proves: "A registered node can reserve the disk, and every node can read the reservation holder.")
    public static let conflict = reservation(
        "conflict", "Reservations: conflict", proves: "Writes from an unregistered node fail with a reservation conflict.")
    public static let preempt = reservation(
        "preempt", "Reservations: preempt", proves: "A node can preempt the reservation of another node, which can then no longer write.")
    public static let preemptAndAbort = reservation(
        "preempt-and-abort", "Reservations: preempt and abort",
        proves: "A node's in-flight commands are aborted when it loses the reservation, by PREEMPT AND ABORT or by PREEMPT and a LUN reset."
    )
    public static let clear = reservation("clear", "Reservations: clear", proves: "All keys can be cleared, which releases the disk.")
    public static let persistence = ValidationTest(
        .storage, "persistence", "Reservations: persistence",
        proves: "The report shows whether keys and the reservation persist across a new login.",
        needs: [.testableDisk], disturbance: .sessionLoss,
        cure: "Enable persistence through power loss (APTPL) if the array supports it.")

    public static let arbitration = ValidationTest(
        .storage, "arbitration", "Arbitration", proves: "Each node in turn can win the arbitration for the disk.",
        needs: [.twoNodes, .testableDisk], disturbance: .scratch,
        cure: "The node that cannot win has no write access to the LUN. Compare the access lists on the array.")
    public static let defence = ValidationTest(
        .storage, "defence", "Reservation defense", proves: "The owner keeps the disk while other nodes try to take it over.",
        needs: [.twoNodes, .testableDisk], disturbance: .scratch,
        cure: "The array responds too slowly to the owner, or loses reservations. Ask the vendor about SCSI-3 persistent reservations.")
    /// Registers many sessions at once to find the size of the array's registration table.
    public static let registrationLimit = ValidationTest(
        .storage, "registration-limit", "Registration limit", proves: "The array stores a registration for every path of every node.",
        needs: [.twoNodes, .testableDisk], disturbance: .scratch,
        cure: "Reduce the number of paths per node, or raise the array's limit on persistent reservation registrations.")
    public static let contest = ValidationTest(
        .storage, "contest", "Multiple arbitration",
        proves: "When several nodes try to reserve the disk at the same time, exactly one succeeds.",
        needs: [.twoNodes, .testableDisk], disturbance: .scratch,
        cure: "The array grants the same reservation to two nodes. Do not use it for a cluster.")
    public static let failover = ValidationTest(
        .storage, "failover", "Disk failover", proves: "When the owner fails, another node takes over the disk in time.",
        needs: [.twoNodes, .testableDisk], disturbance: .sessionLoss,
        cure: "Shorten the array's timeouts for lost sessions, and check the paths of the node that was too slow.")
    public static let simultaneousFailover = ValidationTest(
        .storage, "simultaneous-failover", "Simultaneous failover",
        proves: "All disks of a failed node are taken over together in time.",
        needs: [.twoNodes, .twoTestableDisks], disturbance: .sessionLoss,
        cure: "The array serializes reservation commands. Use fewer, larger LUNs, or contact the vendor.")
    public static let coherence = ValidationTest(
        .storage, "coherence", "Cache coherence", proves: "Data that one node writes is immediately visible to all other nodes.",
        needs: [.twoNodes, .testableDisk], disturbance: .scratch,
        cure: "Disable any cache between the nodes and the array that is not shared by all nodes.")
    public static let fencedWrites = ValidationTest(
        .storage, "fenced-writes", "In-flight writes of a fenced node",
        proves: "No write from a node reaches the disk after the node is fenced.",
        needs: [.twoNodes, .testableDisk], disturbance: .scratch,
        cure: "The array completes writes from a node after it was fenced. Do not use it for a cluster.")
    public static let flush = ValidationTest(
        .storage, "flush", "Flush and forced writes", proves: "The disk honors cache flushes and forced writes (FUA).",
        needs: [.testableDisk], disturbance: .scratch, cure: "Protect the array's write cache with a battery, or disable the cache.")
    public static let atomicity = ValidationTest(
        .storage, "atomicity", "Atomic block writes",
        proves: "A read returns either the old or the new content of a block, never a mixture.",
        needs: [.twoNodes, .testableDisk], disturbance: .scratch,
        cure: "The array does not write single blocks atomically. Do not use it for a cluster.")

    public static let shareVisibility = share(
        "share-visibility", "File share: visibility",
        proves: "A file that one node has written and closed is immediately visible to all other nodes.",
        cure: "Mount the share with actimeo=0 or lookupcache=none, with the same options on all nodes.")
    public static let shareLocks = share(
        "share-locks", "File share: locks",
        proves: "A lock held by one node excludes the other nodes, and is released when its holder exits.",
        cure: "Use NFS 4.1 or later, and mount it without nolock and local_lock.")
    public static let shareSync = share(
        "share-sync", "File share: flush", proves: "fsync returns only after the data is stored on the server.",
        cure: "Export the share with the sync option, and use a server with a protected write cache.")
    public static let shareRename = share(
        "share-rename", "File share: rename",
        proves: "A rename replaces a file atomically: other nodes see either the old or the new file.",
        cure: "Use a server with atomic rename, which NFS and SMB 3 specify.")

    public static let cephAccess = ValidationTest(
        .storage, "ceph-access", "Ceph: access",
        proves: "Each node has the Ceph libraries, can open each image, and has the permission to fence.",
        cure: "Check the libraries, the user and the image. See ceph.md: Requirements.")
    public static let cephPool = ValidationTest(
        .storage, "ceph-pool", "Ceph: pool", proves: "Each Ceph pool is healthy, has free space and keeps enough replicas.",
        cure: "Run `ceph health detail`.")
    public static let cephTimeouts = ValidationTest(
        .storage, "ceph-timeouts", "Ceph: timeouts", proves: "Ceph is configured to detect a failed host within seconds.",
        cure: "Set shorter timeouts. See ceph.md: Tune the timeouts.")
    public static let cephFencing = ValidationTest(
        .storage, "ceph-fencing", "Ceph: fencing",
        proves: "No write from a Ceph client reaches a temporary image after the client is fenced.",
        disturbance: .scratch,
        cure: "Do not rely on failover until this test passes. Check `ceph health detail` and `ceph osd blocklist ls`.")

    public static let nfsExport = ValidationTest(
        .storage, "nfs-export", "NFS: export",
        proves: "All nodes have mounted the same file system with safe options, root can write to it, and it has free space.",
        cure: "Check the export on the server. See nas.md: Store VMs on NFS.")
    public static let nfsLocks = ValidationTest(
        .storage, "nfs-locks", "NFS: locks", proves: "A lock on an NFS share excludes the other nodes until its holder exits.",
        cure: "Enable NFS 4.1 or later on the server. For NFS 3, check its lock service (statd and lockd) and its firewall.")
    public static let nfsWrites = ValidationTest(
        .storage, "nfs-writes", "NFS: synchronous writes",
        proves: "The server acknowledges the direct, synchronous writes of each node in time.",
        cure: "Check the load on the server and on the network. Give the server a protected write cache, and keep the export sync.")
    public static let nfsCoherence = ValidationTest(
        .storage, "nfs-coherence", "NFS: coherence", proves: "A block that one node overwrites is immediately visible to the other nodes.",
        cure: "Connect all nodes to the same server, without a caching proxy between them.")
    public static let nfsFencing = ValidationTest(
        .storage, "nfs-fencing", "NFS: fencing", proves: "Every node has a BMC or a watchdog, which a failover on NFS requires.",
        cure: "Configure a BMC or a watchdog for the node. See quorum-and-fencing.md: Fencing on NFS.")

    /// Applies only to a cluster that has an encryption key.
    public static let encryption = ValidationTest(
        .storage, "encryption", "Encryption", proves: "Each node can create a LUKS container, write to it and read the data back.",
        cure: "Install the packages cryptsetup-bin and qemu-utils. See encryption.md: Requirements.")

    private static func reservation(_ name: String, _ title: String, proves: String) -> ValidationTest {
        ValidationTest(
            .storage, name, title, proves: proves, needs: [.twoNodes, .testableDisk], disturbance: .scratch,
            cure: "Enable SCSI-3 persistent reservations for the LUN on the array. The cluster cannot use the LUN without them.")
    }

    private static func share(_ name: String, _ title: String, proves: String, cure: String) -> ValidationTest {
        ValidationTest(.storage, name, title, proves: proves, needs: [.twoNodes, .fileShare], cure: cure)
    }
}
