import ClusterModel

/// Networks for machines.
extension ClusterState {
    mutating func setNetwork(_ network: ClusterNetwork, at place: CommandPlace) throws(CommandRejection) {
        if let mistake = network.mistake { throw .invalidSetting(mistake) }
        var all = machineNetworks ?? [:]
        all[network.name] = nil
        guard all.count < ClusterNetwork.mostInCluster else {
            throw .invalidSetting("A cluster can have at most \(ClusterNetwork.mostInCluster) networks.")
        }
        if network.uplink != nil, let same = all.values.first(where: { $0.uplink == network.uplink && $0.vlan == network.vlan }) {
            throw .invalidSetting("Network \(same.name) already uses this connection (\(network.place)).")
        }
        if network.uplink == nil, machineNetworks?[network.name]?.uplink != nil, let user = users(of: network.name).first {
            throw .invalidSetting("\(user) uses network \(network.name) and needs its uplink. Connect the VM to another network first.")
        }
        if network.uplink != nil, network.name == TestCopy.network.name, machines.values.contains(where: { $0.replication?.role == .test })
        {
            throw .invalidSetting(
                "Network \(network.name) isolates test copies and cannot have an uplink. First run: apus replica test --all --stop")
        }
        all[network.name] = network
        machineNetworks = all
        recordEvent(
            .networkSet,
            with: [
                "network": network.name.rawValue, "uplink": network.uplink, "vlan": network.vlan?.description,
                "isolated": String(network.isIsolated == true),
            ], at: place)
    }

    mutating func removeNetwork(_ name: NetworkName, at place: CommandPlace) throws(CommandRejection) {
        guard machineNetworks?[name] != nil else { throw Self.unknown(name) }
        if let user = users(of: name).first {
            throw .invalidSetting("\(user) uses network \(name). Connect its VMs to another network first. See: apus network show \(name)")
        }
        machineNetworks?[name] = nil
        recordEvent(.networkRemoved, with: ["network": name.rawValue], at: place)
    }

    /// The machines with an adapter in a network, now or from their next start on, by name.
    public func users(of network: NetworkName) -> [VMName] {
        machines.values.filter { $0.adapters.contains { $0.network == network } }.map(\.name).sorted()
    }

    /// - Parameter before: What the machine has so far: a network that was removed while it was deleted keeps nothing else from being changed.
    func checkNetworks(of definition: VMDefinition, before: VMDefinition? = nil) throws(CommandRejection) {
        for adapter in definition.interfaces where before?.interfaces.contains(adapter) != true {
            guard let name = adapter.network else { continue }
            guard let network = machineNetworks?[name] else { throw Self.unknown(name) }
            if adapter.vlans != nil, network.uplink == nil {
                throw .invalidSetting("Network \(name) has no uplink, so it cannot provide VLANs to \(definition.name).")
            }
        }
    }

    private static func unknown(_ name: NetworkName) -> CommandRejection {
        .invalidSetting("Network \(name) does not exist. See: apus network list")
    }
}

extension ClusterMachine {
    /// Those that it has, and will have from its next start on.
    var adapters: [VMInterface] { machine.definition.interfaces + (planned?.interfaces ?? []) }
}
