/// What the log allows the two ends of a checkpoint link to do.
extension ClusterMachine {
    /// Whether the VM should have a standby. Disabling the setting ends the checkpoints at once, but enabling it needs a start.
    public var wantsStandby: Bool {
        machine.definition.isFaultTolerant == true && desired == .running && savedState == nil
            && (planned == nil || planned?.isFaultTolerant == true)
    }

    /// Whether the VM has a standby that a change to this definition leaves in place. A change can also apply pending settings.
    public func keepsStandby(whenChangedTo definition: VMDefinition) -> Bool {
        checkpointStandby != nil && planned == nil && machine.definition.differsOnlyInMetadata(from: definition)
    }

    /// Whether a source may release output that its standby has not acknowledged.
    ///
    /// The absence of the standby would prove nothing, because a node's copy of the configuration can predate the assignment.
    ///
    /// - Parameter epoch: The epoch in which the node started or received its QEMU process, or a later one in which it ran.
    public func mayContinueAlone(on node: NodeID, since epoch: UInt64, generation: UInt64) -> Bool {
        guard let lastStandbyDrop else { return false }
        return lastStandbyDrop.generation >= generation && belongs(to: node, since: epoch)
    }

    /// The standby from which a new owner must continue the guest; nil if the node must not resume any.
    public func generationToResume(on node: NodeID) -> UInt64? { owner == node ? pendingStart?.standbyGeneration : nil }

    /// Whether a node must keep a standby, because it protects the VM or is about to take over.
    public func needsStandby(on node: NodeID, generation: UInt64) -> Bool {
        checkpointStandby?.node == node && checkpointStandby?.generation == generation || generationToResume(on: node) == generation
    }
}
