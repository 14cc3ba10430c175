import ClusterModel
import Foundation

/// Translates the settings of a peer's VM to this cluster. The result uses only resources that the peer was granted.
public struct ReplicaMapping: Sendable {
    /// The maximum number of attached and detached disks. It keeps one replica from filling the partition table of a volume.
    static let diskLimit = 64

    private let site: PeerSite
    private let state: ClusterState
    private let kernelDirectory: String

    /// Creates the mapping for one peer.
    public init(from site: PeerSite, in state: ClusterState, directories: NodeDirectories) {
        (self.site, self.state) = (site, state)
        kernelDirectory = directories.kernels ?? directories.state + "/kernels"
    }

    /// The definition of the replica.
    ///
    /// - Parameters:
    ///   - images: The digests of the peer's CD-ROM images. A drive is empty unless this cluster has the same image.
    ///   - ruleSets: The firewall rule sets that select the VM at the peer. The replica needs this cluster's sets with these names.
    public func definition(
        for remote: VMDefinition, images: [ImageName: String], ruleSets: [RuleSetName] = []
    ) throws(ReplicaRejection) -> VMDefinition {
        let current = state.machine(withID: remote.id)
        guard ruleSets.count <= FirewallRuleSet.countLimit else {
            throw ReplicaRejection("\(remote.name) has too many firewall rule sets.")
        }
        var local = remote.requiring(ruleSets, in: state.ruleSets ?? [:])
        if !state.hasLevel(ClusterState.safeDefaultsLevel) { local = local.omittingRouters }
        if let other = state.machines[remote.name], other.machine.definition.id != remote.id {
            guard let current else {
                throw rejection(forConflictWith: other.name)
                    ?? ReplicaRejection("The other site already has a VM named \(remote.name). Rename one of the two VMs.")
            }
            local.name = current.name
        }
        if remote.firmware != current?.machine.definition.firmware { try check(remote.firmware) }
        local.emptyDrives { !state.isInsertable($0) || state.images?[$0]?.digest != images[$0] }
        for (index, adapter) in local.interfaces.enumerated() {
            // A VM that has run here can keep its own networks without a mapping.
            let own = current?.demotions == nil ? nil : current?.machine.definition.interfaces.first { $0.name == adapter.name }
            local.interfaces[index] = try map(adapter, own: own)
        }
        guard let machine = current?.machine else { return local }
        // Each site converts its own copy.
        local = local.matching(machine.encryption)
        guard Set(machine.storedDisks.map(\.name) + remote.disks.map(\.name)).count <= Self.diskLimit else {
            throw ReplicaRejection("The replica of \(remote.name) has too many detached disks. Delete the replica at the other site.")
        }
        // The provisioning type is not visible to the guest, and a conversion would copy the disk again.
        for (index, disk) in remote.disks.enumerated() {
            if let stored = machine.storedDisk(disk.name) { local.disks[index].isThin = stored.isThin }
        }
        return local
    }

    /// Explains a name or MAC address conflict with another replica of the same peer; nil if `other` is not such a replica.
    public func rejection(forConflictWith other: VMName) -> ReplicaRejection? {
        guard let replication = state.machines[other]?.replication, replication.site == site.id, replication.role == .replica else {
            return nil
        }
        return ReplicaRejection(
            "The other site keeps the replica of an earlier VM with the same name or MAC address. If you have deleted that VM and no "
                + "longer need its recovery points, run there: apus replica remove \(other)")
    }

    /// The label of the volume for a new replica; nil for the volume with the most free space.
    public func volume(for remote: String) throws(ReplicaRejection) -> String? {
        guard !site.grant.volumes.isEmpty else { return nil }
        guard let local = site.grant.volumes[remote] else { throw unmapped("volume", remote) }
        return local
    }

    /// The policy of the replica. Settings that name nodes or unrelated VMs of this cluster keep their local values.
    public func policy(for remote: MachinePolicy?, current: MachinePolicy?) -> MachinePolicy {
        var policy = remote ?? MachinePolicy()
        (policy.possibleOwners, policy.preferredOwners) = (current?.possibleOwners ?? [], current?.preferredOwners ?? [])
        policy.failback = current?.failback
        func isShared(_ name: VMName) -> Bool { state.machines[name]?.replication?.site == site.id }
        let dependencies = (remote?.startAfter ?? []).filter(isShared) + (current?.startAfter ?? []).filter { !isShared($0) }
        policy.startAfter = dependencies.isEmpty ? nil : dependencies
        return policy
    }

    private func check(_ firmware: Firmware) throws(ReplicaRejection) {
        guard case .kernel(let kernel, let initrd, _) = firmware else { return }
        let directory = kernelDirectory.utf8.split(separator: UInt8(ascii: "/")).map(Array.init)
        for path in [kernel, initrd].compactMap(\.self) {
            // Bytes are compared, because a combining character can hide a slash from String.
            let parts = path.utf8.split(separator: UInt8(ascii: "/")).map(Array.init)
            guard parts.starts(with: directory), !parts.contains(Array("..".utf8)) else {
                throw ReplicaRejection(
                    "The VM boots the host file \(path), but the other site allows only files in \(kernelDirectory). "
                        + "Move the file, or set directories.kernels in node.yaml there.")
            }
        }
    }

    private func map(_ remote: VMInterface, own: VMInterface?) throws(ReplicaRejection) -> VMInterface {
        var adapter = remote
        let name = remote.network?.rawValue ?? remote.bridge
        guard let target = site.grant.networks[name] else {
            guard let own else { throw unmapped("network", name) }
            (adapter.network, adapter.bridge, adapter.vlans) = (own.network, own.bridge, own.vlans)
            return adapter
        }
        let granted = (state.machineNetworks ?? [:]).values.filter { site.grant.networks.values.contains($0.name.rawValue) }
        let network = granted.first { $0.name.rawValue == target }
        (adapter.network, adapter.bridge) = (network?.name, network == nil ? target : "")
        var vlans = Set(granted.filter { $0.uplink == network?.uplink }.compactMap(\.vlan))
        if let own, own.link == adapter.link { vlans.formUnion(own.taggedVLANs) }
        if let vlan = remote.taggedVLANs.subtracting(vlans).min() {
            throw ReplicaRejection(
                "Adapter \(remote.name) uses VLAN \(vlan), which the other site has not granted. Map a network with that VLAN there: "
                    + "apus site set \(site.name) --network NAME=LOCAL")
        }
        return adapter
    }

    private func unmapped(_ kind: String, _ name: String) -> ReplicaRejection {
        ReplicaRejection("The other site has no mapping for \(kind) \(name). Run there: apus site set \(site.name) --\(kind) \(name)=LOCAL")
    }
}

extension ClusterMachine {
    /// The definition of a replica after a revert to a recovery point. The VM keeps its name, its provisioning and its protections,
    /// and images and networks that no longer exist are not used.
    public func definition(revertedTo old: VMDefinition, in state: ClusterState) -> VMDefinition {
        var definition = old.matching(machine.encryption)
        definition.name = name
        definition.emptyDrives { !state.isInsertable($0) }
        if old.interfaces.compactMap(\.network).contains(where: { state.machineNetworks?[$0] == nil }) {
            definition.interfaces = machine.definition.interfaces
        }
        for (index, disk) in old.disks.enumerated() {
            guard let stored = machine.storedDisk(disk.name) else { continue }
            definition.disks[index].isThin = stored.isThin
        }
        let (current, sets) = (machine.definition, state.ruleSets ?? [:])
        definition = definition.keepingSenderFilters(of: current).keepingFirmwareSecurity(of: current)
        if current.onCrash == .restart { definition.onCrash = .restart }
        return definition.withHostDevices(of: current).keepingFirewall(of: current).requiring(current.ruleSetNames(in: sets), in: sets)
    }
}

extension VMDefinition {
    /// Adds the current Secure Boot and TPM to an older definition that has UEFI. The next boot enrolls the keys and creates the TPM.
    fileprivate func keepingFirmwareSecurity(of current: VMDefinition) -> VMDefinition {
        guard firmware == .uefi else { return self }
        var definition = self
        if current.hasSecureBoot, !hasSecureBoot {
            (definition.secureBoot, definition.secureBootKeys) = (true, secureBootKeys ?? current.secureBootKeys)
        }
        if current.hasTPM, !hasTPM { definition.tpm = true }
        if definition != self { definition.normalizeSecurity() }
        return definition
    }
}
