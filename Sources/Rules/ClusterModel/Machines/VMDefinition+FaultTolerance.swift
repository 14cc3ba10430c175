extension VMDefinition {
    /// The first setting that rules out checkpoints, as a phrase that follows "cannot be combined with"; nil if there is none.
    public var faultToleranceConflict: String? {
        if onCrash == .stop { return "onCrash=stop, which prevents a failover" }
        if hasTPM { return "a TPM, whose state is not part of a checkpoint" }
        if disks.contains(where: { $0.isThin == true }) { return "a thin disk, which cannot grow during checkpoints" }
        if hasHostDevices { return "PCI or USB passthrough, because the state of a host device cannot be copied" }
        if hasSharedMemory == true { return "sharedMemory, because QEMU cannot be replaced during checkpoints" }
        if hasDynamicMemory { return "minMemory, because the standby needs all memory of the guest" }
        if interfaces.contains(where: { $0.queues ?? 1 > 1 }) { return "a multiqueue network adapter" }
        return interfaces.contains(where: \.hasFirewallSettings) ? Self.firewallConflict : nil
    }

    /// The ``faultToleranceConflict`` of a filtered adapter.
    public static let firewallConflict = "a firewall, because the standby would lack the state of its connections"

    /// Whether another definition differs only in settings that neither QEMU nor the disks depend on, so that a standby can stay.
    public func differsOnlyInMetadata(from other: VMDefinition) -> Bool {
        var copy = other
        (copy.description, copy.tags) = (description, tags)
        (copy.resetsConnections, copy.freezesForBackup) = (resetsConnections, freezesForBackup)
        return copy == self
    }

    /// The memory of the relay; 0 without fault tolerance.
    public var checkpointBufferMiB: Int { isFaultTolerant == true ? FaultTolerance.bufferMiB : 0 }
}
