import ClusterModel

/// The rules for disks that are not on a SAN.
extension ClusterState {
    /// Why the cluster cannot have a local disk; nil if it can.
    public var localDiskProblem: String? {
        guard nodes.count > 1 else { return nil }
        return "A local volume needs a cluster of one node, because other nodes cannot access it. This cluster has \(nodes.count) nodes. "
            + "Add shared storage instead, with `apus disk add ceph POOL/IMAGE --label LABEL` or `apus disk init DISK --label LABEL`."
    }

    /// Why the storage of the cluster allows no other node; nil if it does.
    public var nodeAdditionProblem: String? {
        guard let id = backends?.filter({ $0.value.local != nil }).keys.min() else { return nil }
        guard let label = volumes[id] else {
            return "Cannot add a node while the cluster has a local disk. Remove the disk first: apus disk remove \(id)"
        }
        return "Cannot add a node, because it could not access the local volume \(label). Add shared storage with "
            + "`apus disk add ceph POOL/IMAGE --label LABEL` "
            + "or `apus disk init DISK --label LABEL`. Then run `apus disk drain \(label)` and `apus disk remove \(label)`."
    }

    /// Why a backend disk cannot be the witness; nil for other disks.
    public func witnessProblem(of disk: DiskID) -> String? {
        guard let backend = backends?[disk] else { return nil }
        let cause =
            switch backend {
            case .local: "only one node can access it"
            case .rbd: "Ceph can stall while a node fails"
            case .nfs: "NFS has no reservations"
            }
        return "The \(BackendSummary(backend)) cannot be the witness, because \(cause). Use a SAN LUN, or --witness share:/PATH."
    }

    /// The disk that the cluster has at the location of `backend`.
    public func disk(at backend: DiskBackend) -> DiskID? {
        backends?.filter { $0.value.location == backend.location && $0.value.rbd?.monitors == backend.rbd?.monitors }.keys.min()
    }

    mutating func addBackend(_ backend: DiskBackend, as id: DiskID, at place: CommandPlace) throws(CommandRejection) {
        guard backends?[id] == nil, disks[id] == nil else { throw .diskKnown(id) }
        if let other = disk(at: backend) { throw .diskKnown(other) }
        if let local = backend.local {
            if let problem = localDiskProblem { throw .invalidSetting(problem) }
            guard node(named: local.node) != nil else { throw .invalidSetting("\(local.node) is not a cluster member.") }
        }
        if let problem = backend.nfs.flatMap(problem(storing:)) { throw .invalidSetting(problem) }
        backends = (backends ?? [:]).merging([id: backend]) { $1 }
        recordEvent(.backendAdded, with: backend.eventFields(id), at: place)
    }

    mutating func updateImage(_ image: RBDImage, of id: DiskID, at place: CommandPlace) throws(CommandRejection) {
        guard let current = backends?[id]?.rbd else { throw .unknownDisk(id) }
        guard current != image else { return }
        backends?[id] = .rbd(image)
        recordEvent(.backendChanged, with: DiskBackend.rbd(image).eventFields(id), at: place)
    }

    mutating func moveLocalDisk(_ id: DiskID, to path: String, at place: CommandPlace) throws(CommandRejection) {
        guard let current = backends?[id]?.local else { throw .unknownDisk(id) }
        guard current.path != path else { return }
        let backend = DiskBackend.local(LocalDisk(node: current.node, path: path))
        if let other = disk(at: backend) { throw .diskKnown(other) }
        backends?[id] = backend
        recordEvent(.backendChanged, with: backend.eventFields(id), at: place)
    }

    mutating func removeBackend(_ id: DiskID, at place: CommandPlace) throws(CommandRejection) {
        guard let backend = backends?[id] else { throw .unknownDisk(id) }
        if let label = volumes[id] { throw .diskInUse(id, by: "the volume \(label)") }
        backends?[id] = nil
        if backends?.isEmpty == true { backends = nil }
        recordEvent(.backendRemoved, with: backend.eventFields(id), at: place)
    }
}

extension DiskBackend {
    fileprivate func eventFields(_ id: DiskID) -> [String: String?] {
        ["disk": id.rawValue, "backend": BackendSummary(self).kind.rawValue, "location": location]
    }
}
