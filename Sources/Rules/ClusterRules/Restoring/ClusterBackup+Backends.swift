import ClusterModel

extension ClusterBackup {
    /// Explains how to attach each local, Ceph or NFS volume of the backup that a cluster does not have.
    public func missingBackendAdvice(in state: ClusterState) -> [String] {
        disks.compactMap { disk in
            guard case .clusterSharedVolume(_, let label) = disk.use, let backend = backends?[disk.id], state.backends?[disk.id] == nil,
                !state.disks.values.contains(where: { $0.use == disk.use })
            else { return nil }
            let start = "The volume \(label) was on the \(backend)."
            if let share = backend.share, let file = backend.location.split(separator: "/").last {
                return "\(start) To attach it, run: apus disk add nfs \(share) --file \(file) --label \(label)"
            }
            guard let monitors = backend.monitors, let user = backend.user else {
                return "\(start) To attach it to a cluster of one node, run: apus disk add local PATH --label \(label)"
            }
            return "\(start) The backup has no Ceph key. To attach the volume, run: apus disk add ceph \(backend.location) "
                + "--label \(label) --monitors '\(monitors.joined(separator: ","))' --user \(user) --keyring FILE"
        }
    }

    /// Explains how to add each SMB share of the backup that a cluster does not have, because it needs a password.
    public func missingShareAdvice(in state: ClusterState) -> [String] {
        (shares ?? []).compactMap { share in
            guard let user = share.user, state.shares?[share.name] == nil else { return nil }
            let domain = share.domain.map { " --domain '\($0)'" } ?? ""
            return "The backup has no password for the share \(share.name). To add it, run: apus share add \(share.name) '\(share.source)' "
                + "--use \(share.use.rawValue) --user '\(user)'\(domain) --password-file FILE"
        }
    }
}
