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
        do {
            var tokens: [String] = []
            for node in nodes.dropFirst() {
                tokens.append(try await NodeClient(socketPath: node.apiSocket).call(Endpoints.makeToken, body: TokenRequest()).token)
            }
            let client = NodeClient(socketPath: first.apiSocket)
            let request = CreateClusterRequest(
                name: clusterName, nodes: nodes.map(\.name), tokens: tokens, witness: witness, validation: .skipped)
            let change = try await client.wait(for: client.call(Endpoints.createCluster, body: request)) { progress("cluster: \($0)") }
            guard change.outcome == .done else { throw LabError.refused(change.message ?? "The cluster was not created.") }
            progress(change.message ?? "")
            if LabTimeouts.ofNewClusters == .tolerant { try await LabTimeouts.tolerant.apply(through: first) }
        } catch let error as LabError { throw error } catch {
            throw .refused("Cannot create the cluster of lab \(folder.prefix): \(error)")
        }
    }

    /// Creates a volume on the lab's storage.
    ///
    /// - Parameter lun: The LUN of the SAN. A Ceph image of the same size replaces it in a lab without a SAN, and from LUN 3 in a mixed lab.
    public func makeVolume(lun: Int = 2, label: String = "csv1") async throws(LabError) {
        guard (1...description.disks.count).contains(lun) else { throw .invalid("Lab \(folder.prefix) has no LUN \(lun).") }
        switch (description.storage, lun) {
        case (.iscsi, _), (.mixed, ...2): try await makeSANVolume(lun: lun, label: label)
        case (.ceph, _), (.mixed, _): try await makeCephVolume(label: label, byteCount: description.disks[lun - 1].byteCount)
        case (.local, _): try await makeLocalVolume(label: label)
        }
    }

    /// Creates a volume on a new Ceph image, which is named after the label.
    public func makeCephVolume(label: String, byteCount: UInt64 = 8 << 30) async throws(LabError) {
        let request = AddCephVolumeRequest(image: try ceph().image(label), label: label, byteCount: byteCount)
        do { _ = try await withClient { try await $0.call(Endpoints.addCephVolume, body: request) } } catch {
            throw .refused("Cannot create the Ceph volume \(label) of lab \(folder.prefix): \(error)")
        }
    }

    /// Creates a volume in a new file or directory at ``localVolumePath(_:)``. It is preallocated, and the cluster must have one node.
    public func makeLocalVolume(label: String, byteCount: UInt64 = 1 << 30) async throws(LabError) {
        if LabStorage.createsDirectories { try Files.makeFolder(localVolumePath(label)) }
        let request = AddLocalVolumeRequest(path: localVolumePath(label), label: label, byteCount: byteCount)
        do { _ = try await withClient { try await $0.call(Endpoints.addLocalVolume, body: request) } } catch {
            throw .refused("Cannot create the local volume \(label) of lab \(folder.prefix): \(error)")
        }
    }

    /// A path for a local volume. It is on the host's disk, and is the same on the host and on the nodes.
    public func localVolumePath(_ label: String) -> String { "\(folder.backends)/\(label).img" }

    /// Calls the API of the first running node.
    func withClient<Value>(_ body: (NodeClient) async throws -> Value) async throws -> Value {
        guard let node = nodes.first(where: \.isRunning) else { throw LabError.refused("All nodes of lab \(folder.prefix) are off.") }
        let client = NodeClient(socketPath: node.apiSocket)
        let result: Result<Value, any Error>
        do { result = .success(try await body(client)) } catch { result = .failure(error) }
        await client.close()
        return try result.get()
    }

    private func makeSANVolume(lun: Int, label: String) async throws(LabError) {
        guard let first = nodes.first else { return }
        do {
            let request = InitializeDiskRequest(disk: try await diskID(lun: lun), label: label)
            try await NodeClient(socketPath: first.apiSocket).call(Endpoints.initializeDisk, body: request)
        } catch let error as LabError { throw error } catch {
            throw .refused("Cannot create a volume on LUN \(lun) of lab \(folder.prefix): \(error)")
        }
    }

    /// Runs `apus` on the first running node and returns its standard output. Throws if the command fails.
    @discardableResult
    public func apus(_ arguments: [String], seconds: Int = 180) async throws(LabError) -> String {
        guard let node = nodes.first(where: \.isRunning) else { throw .refused("All nodes of lab \(folder.prefix) are off.") }
        return try await node.keeper.check([tools.command] + arguments, seconds: seconds)
    }

    /// The identity of a disk of the SAN, as its nodes name it.
    public func diskID(lun: Int) async throws(LabError) -> DiskID {
        try requireSAN()
        guard let first = nodes.first else { throw .refused("Lab \(folder.prefix) has no nodes.") }
        do {
            let disks = try await NodeClient(socketPath: first.apiSocket).disks()
            guard let disk = disks.first(where: { $0.serial == description.serial(lun: lun) }) else {
                throw LabError.refused("\(first.name) does not see LUN \(lun) of the SAN. Its log is \(first.serviceLog).")
            }
            return disk.id
        } catch let error as LabError { throw error } catch {
            throw .refused("The disks of lab \(folder.prefix) cannot be listed: \(error)")
        }
    }
}
