/// Confirms that the balloon of a guest works, and records how much memory the guest needs to boot (decision 0125).
public struct BalloonRecord: Hashable, Sendable, Codable {
    /// The ``VMDefinition/memoryMiB`` of the test. The record does not apply to another size.
    public var memoryMiB: Int
    /// The memory with which the guest can boot.
    public var startupMiB: Int

    /// Describes a passed test.
    public init(memoryMiB: Int, startupMiB: Int) { (self.memoryMiB, self.startupMiB) = (memoryMiB, startupMiB) }
}

/// What the owner of a VM reports about its balloon.
public enum BalloonReport: Hashable, Sendable, Codable {
    /// The test has passed. `startupMiB` is nil if the owner has not observed the boot.
    case verified(startupMiB: Int?)
    /// The balloon does not work. `reason` is a clause like ``DynamicMemoryStatus/problem``.
    case failed(reason: String)
}

/// Whether a node can reclaim memory from a guest.
public enum BalloonState: String, Hashable, Sendable, Codable, CaseIterable {
    case untested, working, failed
}

/// The memory of a running VM that has a minimum.
public struct DynamicMemoryStatus: Hashable, Sendable, Codable {
    /// Memory that the guest may use. The balloon holds the rest.
    public var assignedMiB: Int
    /// Host memory that the QEMU process occupies, including swap.
    public var residentMiB: Int
    /// Memory that the guest needs, including a buffer. Absent if unknown.
    public var demandMiB: Int?
    /// Result of the balloon checks. The node reclaims memory only while it is `working`.
    public var balloon: BalloonState
    /// Whether the node has paused the guest because it exceeds its assigned memory.
    public var isPaused: Bool
    /// Why the balloon has failed, such as `the guest reports no memory statistics`.
    public var problem: String?

    /// Describes the memory of a VM.
    public init(
        assignedMiB: Int, residentMiB: Int, demandMiB: Int? = nil, balloon: BalloonState, isPaused: Bool = false, problem: String? = nil
    ) {
        (self.assignedMiB, self.residentMiB, self.demandMiB) = (assignedMiB, residentMiB, demandMiB)
        (self.balloon, self.isPaused, self.problem) = (balloon, isPaused, problem)
    }

    /// The smallest size that the destination of a migration must assign.
    public var migrationMiB: Int {
        guard let demandMiB else { return assignedMiB }
        if isPaused { return max(assignedMiB, demandMiB) }
        return balloon == .working ? min(assignedMiB, demandMiB) : assignedMiB
    }

    /// The entry for ``NodeCondition/memoryFaults``; nil if nothing is wrong.
    public var fault: NodeFault? {
        if isPaused {
            return NodeFault(
                .blocking, "has paused the guest, because it exceeds its assigned memory and the node has no more",
                remedy: "Migrate the VM, or stop other VMs on the node. The guest then resumes automatically.")
        }
        guard balloon == .failed else { return nil }
        return NodeFault(
            .degraded, "cannot reclaim memory" + (problem.map { ", because \($0)" } ?? ""),
            remedy: "Check the balloon driver in the guest, or disable dynamic memory with: apus vm set NAME minMemory=none")
    }
}

extension VMDefinition {
    /// Whether the node can reclaim memory from the guest.
    public var hasDynamicMemory: Bool { minMemoryMiB != nil }

    /// Limits a size to the range from the minimum to the maximum. A VM without dynamic memory has only one size.
    public func clampedMemory(_ sizeMiB: Int) -> Int { min(max(sizeMiB, minMemoryMiB ?? memoryMiB), memoryMiB) }
}
