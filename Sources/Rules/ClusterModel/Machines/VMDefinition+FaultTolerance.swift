extension VMDefinition {
    /// Whether another definition differs only in settings that neither QEMU nor the disks depend on, so that a standby can stay.
    public func differsOnlyInMetadata(from other: VMDefinition) -> Bool {
        var copy = other
        (copy.displayName, copy.description, copy.tags, copy.needsBackup) = (displayName, description, tags, needsBackup)
        (copy.resetsConnections, copy.freezesForBackup) = (resetsConnections, freezesForBackup)
        return copy == self
    }

    /// The memory of the relay; 0 without fault tolerance.
    public var checkpointBufferMiB: Int { isFaultTolerant == true ? FaultTolerance.bufferMiB : 0 }
}
