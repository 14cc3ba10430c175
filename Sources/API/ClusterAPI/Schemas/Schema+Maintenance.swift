import ClusterModel

extension UpdateClusterRequest: Described {
    public static var notes: [String: Note] {
        [
            "packages": "Directory that contains the packages on every host. Absent for the hosts' own package sources.",
            "release": "Codename of the next Debian release, for example trixie. If absent, the hosts stay on their current release.",
            "nodes": "Nodes to update. Absent for all nodes.",
        ]
    }
}
extension ClusterUpdateStatus: Described {
    public static var notes: [String: Note] {
        [
            "nodes": "Remaining nodes. While the update is in progress, the first one is being updated.",
            "problem": "Why the update stopped before all nodes were updated.",
            "cephProblem": "Why the update must wait for Ceph before its next step.",
            "lastEvent": "ID of the newest event. Later events report the progress.",
        ]
    }
}
extension HostUpdate.Phase: Described {}
extension HostUpdate: Described {
    public static var notes: [String: Note] {
        [
            "outlook": "Result of the pre-check for the upgrade to the next Debian release, while the upgrade is pending.",
            "failedServices": "Services that have failed since the packages were installed.",
            "dueQEMUVersion": "Version of QEMU that the pending update installs.",
        ]
    }
}
extension UpgradeOutlook: Described {
    public static var notes: [String: Note] {
        [
            "lost": "Packages that the upgrade would remove although they were installed manually or Apus needs them.",
            "foreign": "Packages that do not come from Debian.",
            "changed": "Modified configuration files that are kept.",
        ]
    }
}
extension UpgradeRoom: Described {}
extension HostWork.Action: Described {}
extension HostWork: Described {
    public static var notes: [String: Note] { ["packages": "Directory on the host that contains the packages."] }
}
