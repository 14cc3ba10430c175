import ClusterModel

/// An entry of a device mapping on this node. A VM stores the entries that it holds, because it keeps one that its mapping loses.
package struct MappedDevice: Hashable, Sendable, Codable {
    package var mapping: DeviceMappingName
    package var kind: DeviceKind
    package var entry: DeviceEntry

    package init(mapping: DeviceMappingName, kind: DeviceKind, entry: DeviceEntry) {
        (self.mapping, self.kind, self.entry) = (mapping, kind, entry)
    }

    package var address: String { entry.address }
}

/// The part of the cluster configuration that concerns the devices of one node.
package struct DeviceConfiguration: Hashable, Sendable {
    package var devices: [MappedDevice] = []
    /// The interfaces that VM networks use.
    package var uplinks: Set<String> = []
    /// The IDs of the volumes and of the witness disk.
    package var clusterDisks: Set<String> = []
    /// The paths of local volumes.
    package var volumePaths: [String] = []

    package init(_ state: ClusterState? = nil, on node: NodeName) {
        guard let state else { return }
        for mapping in (state.deviceMappings ?? [:]).values.sorted(by: { $0.name < $1.name }) {
            devices += mapping.entries.filter { $0.node == node }.map { MappedDevice(mapping: mapping.name, kind: mapping.kind, entry: $0) }
        }
        uplinks = Set((state.machineNetworks ?? [:]).values.compactMap(\.uplink))
        clusterDisks = Set(state.disks.keys.map(\.rawValue))
        if case .disk(let id) = state.witness.witness { clusterDisks.insert(id.rawValue) }
        volumePaths = (state.backends ?? [:]).values.compactMap(\.local).filter { $0.node == node }.map(\.path).sorted()
    }
}
