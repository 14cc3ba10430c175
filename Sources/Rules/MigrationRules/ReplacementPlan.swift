import ClusterModel

/// How the memory of a guest reaches a new QEMU process on the same node, and what that needs (decision 0123).
public struct ReplacementPlan: Hashable, Sendable {
    /// The memory that a QEMU process needs besides that of its guest.
    private static let processMiB = 128

    private let definition: VMDefinition
    /// Whether both processes map the same boot memory. Otherwise it is copied.
    public let handsOverMemory: Bool
    /// The free memory that the node needs while both processes exist.
    public let requiredMiB: Int

    /// - Parameters:
    ///   - isMemoryShared: Whether the running process has shared memory. The definition decides only for the new one.
    ///   - residentMiB: The host memory that the guest occupies.
    public init(for definition: VMDefinition, isMemoryShared: Bool, residentMiB: Int) {
        self.definition = definition
        let wantsSharedMemory = definition.hasSharedMemory == true
        handsOverMemory = isMemoryShared && wantsSharedMemory
        // Hot-added modules are always copied. A copy allocates every page of shared memory, also those that the guest never used.
        let copiedMiB =
            handsOverMemory
            ? definition.memoryMiB - definition.bootMemoryMiB : isMemoryShared || wantsSharedMemory ? definition.memoryMiB : residentMiB
        requiredMiB = min(copiedMiB, definition.memoryMiB) + Self.processMiB
    }

    /// Why the node cannot run both processes, as a message; nil if it can.
    public func obstacle(on node: NodeName, availableMiB: Int) -> String? {
        guard requiredMiB > availableMiB else { return nil }
        let vm = definition.name
        let shortage = "Replacing QEMU of \(vm) needs \(requiredMiB) MiB of free memory, but \(node) has \(availableMiB) MiB."
        let remedy = "Free some memory, or restart the VM with: apus vm restart \(vm)"
        if handsOverMemory { return "\(shortage) \(remedy)" }
        let advice =
            definition.hasSharedMemory == true ? "" : "\nTo avoid the copy after the next start: apus vm set \(vm) sharedMemory=yes"
        return "\(shortage) The VM does not run with shared memory, so its memory must be copied. \(remedy)\(advice)"
    }
}
