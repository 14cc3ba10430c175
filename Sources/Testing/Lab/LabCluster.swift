import ClusterAPI
import ClusterModel
import NodeClient

/// Makes a cluster of a lab's nodes, by the calls that an administrator's commands make.
extension Lab {
    /// The name of the cluster that ``formCluster(of:witness:progress:)`` forms.
    public var clusterName: ClusterName { ClusterName(unchecked: description.site?.rawValue ?? "lab") }

    /// Forms a cluster of nodes that belong to none. Returns when every one of them has found quorum.
    ///
    /// - Parameters:
    ///   - members: All nodes of the lab, unless some are named.
    ///   - witness: ``WitnessChoice/auto`` takes LUN 1 for two or more nodes, if the lab has a SAN.
    ///   - progress: Told each step, as `apus cluster create` shows it.
    public func formCluster(
        of members: [LabNode]? = nil, witness: WitnessChoice = .auto, progress: (String) -> Void = { _ in }
    ) async throws(LabError) {
        let nodes = members ?? self.nodes
        let witness: WitnessChoice = witness == .auto && !description.storage.hasSAN ? .none : witness
        guard let first = nodes.first else { return }
        try await attempt(to: "create the cluster") {
            var tokens: [String] = []
            for node in nodes.dropFirst() {
                tokens.append(try await node.client.call(Endpoints.makeToken, body: TokenRequest()).token)
            }
            let client = first.client
            let request = CreateClusterRequest(
                name: clusterName, nodes: nodes.map(\.name), tokens: tokens, witness: witness, validation: .skipped)
            let change = try await client.wait(for: client.call(Endpoints.createCluster, body: request)) { progress("cluster: \($0)") }
            guard change.outcome == .done else { throw LabError.refused(change.message ?? "The cluster was not created.") }
            progress(change.message ?? "")
            if LabTimeouts.ofNewClusters == .tolerant { try await LabTimeouts.tolerant.apply(through: first) }
        }
    }

    /// Creates a volume on the lab's storage.
    ///
    /// - Parameter lun: The LUN of the SAN. A Ceph image of the same size replaces it in a lab without a SAN, and from LUN 3 in a mixed lab.
    ///   A file on the share replaces LUN 2 in a lab with ``LabStorage/nfs``.
    public func makeVolume(lun: Int = 2, label: String = "csv1") async throws(LabError) {
        guard (1...description.disks.count).contains(lun) else { throw .invalid("Lab \(folder.prefix) has no LUN \(lun).") }
        switch (description.storage, lun) {
        case (.nfs, 2): try await makeNFSVolume(label: label)
        case (.iscsi, _), (.mixed, ...2), (.nfs, _): try await makeSANVolume(lun: lun, label: label)
        case (.ceph, _), (.mixed, _): try await makeCephVolume(label: label, byteCount: description.disks[lun - 1].byteCount)
        case (.local, _): try await makeLocalVolume(label: label)
        }
    }

    /// Creates a volume on a new Ceph image, which is named after the label.
    public func makeCephVolume(label: String, byteCount: UInt64 = 8 << 30) async throws(LabError) {
        let request = AddCephVolumeRequest(image: try ceph().image(label), label: label, byteCount: byteCount)
        _ = try await attempt(to: "create the Ceph volume \(label)") {
            try await runningNode().client.call(Endpoints.addCephVolume, body: request)
        }
    }

    /// Creates a volume in a new file or directory at ``localVolumePath(_:)``. It is preallocated, and the cluster must have one node.
    public func makeLocalVolume(label: String, byteCount: UInt64 = 1 << 30) async throws(LabError) {
        if LabStorage.createsDirectories { try Files.makeFolder(localVolumePath(label)) }
        let request = AddLocalVolumeRequest(path: localVolumePath(label), label: label, byteCount: byteCount)
        _ = try await attempt(to: "create the local volume \(label)") {
            try await runningNode().client.call(Endpoints.addLocalVolume, body: request)
        }
    }

    /// A path for a local volume. It is on the host's disk, and is the same on the host and on the nodes.
    public func localVolumePath(_ label: String) -> String { "\(folder.backends)/\(label).img" }

    /// The first node that is running.
    func runningNode() throws(LabError) -> LabNode {
        guard let node = nodes.first(where: \.isRunning) else { throw .refused("All nodes of lab \(folder.prefix) are off.") }
        return node
    }

    /// Runs API requests, and names the action in their error.
    func attempt<Value>(to action: String, _ body: () async throws -> Value) async throws(LabError) -> Value {
        do { return try await body() } catch { throw error as? LabError ?? .refused("Cannot \(action) of lab \(folder.prefix): \(error)") }
    }

    private func makeSANVolume(lun: Int, label: String) async throws(LabError) {
        let request = InitializeDiskRequest(disk: try await diskID(lun: lun), label: label)
        _ = try await attempt(to: "create a volume on LUN \(lun)") {
            try await nodes[0].client.call(Endpoints.initializeDisk, body: request)
        }
    }

    /// Runs `apus` on the first running node and returns its standard output. Throws if the command fails.
    @discardableResult
    public func apus(_ arguments: [String], seconds: Int = 180) async throws(LabError) -> String {
        try await runningNode().keeper.check([tools.command] + arguments, seconds: seconds)
    }

    /// The identity of a disk of the SAN, as its nodes name it.
    public func diskID(lun: Int) async throws(LabError) -> DiskID {
        try requireSAN()
        guard let first = nodes.first else { throw .refused("Lab \(folder.prefix) has no nodes.") }
        let disks = try await attempt(to: "list the disks") { try await first.client.disks() }
        guard let disk = disks.first(where: { $0.serial == description.serial(lun: lun) }) else {
            throw .refused("\(first.name) does not see LUN \(lun) of the SAN. Its log is \(first.serviceLog).")
        }
        return disk.id
    }
}
