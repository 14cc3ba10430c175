import ClusterModel

extension ClusterBackup {
    /// Explains how to attach each local or Ceph volume of the backup that a cluster does not have.
    public func missingBackendAdvice(in state: ClusterState) -> [String] {
        disks.compactMap { disk in
            guard case .clusterSharedVolume(_, let label) = disk.use, let backend = backends?[disk.id], state.backends?[disk.id] == nil,
                !state.disks.values.contains(where: { $0.use == disk.use })
            else { return nil }
            let start = "The volume \(label) was on the \(backend)."
            guard let monitors = backend.monitors, let user = backend.user else {
                return "\(start) To attach it to a cluster of one node, run: apus disk add local PATH --label \(label)"
            }
            return "\(start) The backup has no Ceph key. To attach the volume, run: apus disk add ceph \(backend.location) "
                + "--label \(label) --monitors '\(monitors.joined(separator: ","))' --user \(user) --keyring FILE"
        }
    }
}
