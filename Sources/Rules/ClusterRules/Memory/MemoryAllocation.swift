import ClusterModel
import Foundation

/// The input of ``MemoryAllocation`` for one running VM.
public struct MemoryClaim: Hashable, Sendable {
    /// The definition with the minimum, the maximum and the priority.
    public var definition: VMDefinition
    /// The size that the node has committed memory for.
    public var assignedMiB: Int
    /// What the guest needs; nil if unknown, which counts as its assigned size.
    public var demandMiB: Int?
    /// Whether the balloon works at the moment. Otherwise the target is never below the assigned size.
    public var canShrink: Bool

    /// Describes a running VM.
    public init(definition: VMDefinition, assignedMiB: Int, demandMiB: Int?, canShrink: Bool) {
        (self.definition, self.assignedMiB, self.demandMiB, self.canShrink) = (definition, assignedMiB, demandMiB, canShrink)
    }
}

/// Divides the memory of a node among its dynamic VMs (decision 0125).
///
/// It fills three tiers: the minimums, the demands and the maximums. Within a tier, a higher priority is served first, and VMs of
/// the same priority get the same share of what they lack. All amounts are commitments, so they include the overhead of each VM.
public struct MemoryAllocation: Hashable, Sendable {
    /// The size to assign to each VM, by its UUID.
    public private(set) var targetsMiB: [UUID: Int] = [:]
    /// What a new VM can get in addition to the spare memory, while every guest keeps its demand.
    public let reclaimableMiB: Int

    /// - Parameter spareMiB: The memory that is not committed to any VM. A VM that waits for its memory makes it negative.
    public init(of claims: [MemoryClaim], spareMiB: Int) {
        var shares = claims.map(Share.init)
        let pool = shares.reduce(spareMiB) { $0 + $1.current }
        reclaimableMiB = max(shares.reduce(pool) { $0 - $1.demand } - max(spareMiB, 0), 0)

        var remaining = shares.reduce(pool) { $0 - $1.granted }
        func fill(upTo level: (Share) -> Int) {
            for priority in MachinePolicy.Priority.allCases where remaining > 0 {
                let lacks = shares.map { $0.priority == priority ? max(level($0) - $0.granted, 0) : 0 }
                let total = lacks.reduce(0, +)
                guard total > 0 else { continue }
                let available = min(remaining, total)
                for index in shares.indices { shares[index].granted += lacks[index] * available / total }
                remaining -= available
            }
        }
        fill { $0.minimum }
        fill { $0.demand }
        // A VM without a working balloon cannot return memory, so it gets only what no other VM can use.
        fill { $0.canShrink ? $0.maximum : 0 }
        fill { $0.maximum }

        for (claim, share) in zip(claims, shares) {
            targetsMiB[claim.definition.id] = claim.definition.assignedMiB(committedMiB: share.granted)
        }
    }
}

/// The commitments of one VM at each tier, and what it has been granted so far.
private struct Share {
    let priority: MachinePolicy.Priority
    let canShrink: Bool
    let current: Int
    let minimum: Int
    let demand: Int
    let maximum: Int
    var granted: Int

    init(_ claim: MemoryClaim) {
        let definition = claim.definition
        (priority, canShrink) = (definition.memoryPriority ?? .normal, claim.canShrink)
        current = definition.committedMiB(assignedMiB: claim.assignedMiB)
        minimum = definition.committedMiB(assignedMiB: definition.clampedMemory(canShrink ? 0 : claim.assignedMiB))
        demand = max(definition.committedMiB(assignedMiB: definition.clampedMemory(claim.demandMiB ?? claim.assignedMiB)), minimum)
        maximum = definition.hostMemoryMiB
        // A VM is below its minimum if the minimum has just been raised.
        granted = min(minimum, current)
    }
}
