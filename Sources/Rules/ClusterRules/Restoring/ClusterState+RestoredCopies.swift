import ClusterModel

extension RestoredCopy {
    /// Whether a VM has the UUID or a MAC address of the definition in a backup.
    public static func hasOriginal(_ backup: VMDefinition, among machines: [VirtualMachine]) -> Bool {
        machines.contains { $0.definition.id == backup.id } || macConflict(of: backup, among: machines) != nil
    }
}

extension ClusterState {
    /// The command that creates ``RestoredCopy/network``; nil if the network exists.
    ///
    /// - Throws: If a network of that name has an uplink.
    public func commandCreatingCopyNetwork() throws(CommandRejection) -> ClusterCommand? {
        let name = RestoredCopy.network.name
        guard let existing = machineNetworks?[name] else { return .setNetwork(network: RestoredCopy.network) }
        guard existing.uplink == nil else {
            throw .invalidSetting(
                "Network \(name) has an uplink, so it would not isolate the copy from its original. Remove it with: apus network remove \(name)"
            )
        }
        return nil
    }

    /// Isolates an undeleted VM if the VM that has replaced it exists.
    mutating func isolateIfCopy(
        _ definition: inout VMDefinition, of deleted: DeletedMachine, at place: CommandPlace
    ) throws(CommandRejection) {
        let isReplaced = deleted.isReplacedByRestore && machines[deleted.machine.name] != nil
        guard hasLevel(Self.safeDefaultsLevel), !definition.interfaces.isEmpty,
            isReplaced || RestoredCopy.hasOriginal(deleted.machine.definition, among: machines.values.map(\.machine))
        else { return }
        if try commandCreatingCopyNetwork() != nil { try setNetwork(RestoredCopy.network, at: place) }
        definition = RestoredCopy.isolating(definition)
    }
}
