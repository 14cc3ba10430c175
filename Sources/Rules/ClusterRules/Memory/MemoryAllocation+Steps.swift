import ClusterModel
import Foundation

/// How a node approaches the targets. Each function takes the claims and the spare memory that the allocation was computed from.
extension MemoryAllocation {
    /// How long a node waits after a shortage before it returns memory that guests do not need.
    public static let returnDelay = Duration.seconds(30)
    private static let growthStepMiB = 64
    private static let shrinkStepMiB = 32

    /// The sizes to request now, by VM UUID. A VM grows only by memory that is already free, and small fluctuations are ignored.
    ///
    /// - Parameter returnsMemory: Whether VMs may grow beyond their demand.
    public func nextSizesMiB(of claims: [MemoryClaim], spareMiB: Int, returnsMemory: Bool) -> [UUID: Int] {
        let claims = claims.sorted {
            ($0.definition.memoryPriority ?? .normal).position < ($1.definition.memoryPriority ?? .normal).position
        }
        let isUrgent = spareMiB < 0 || claims.contains { $0.assignedMiB < min($0.neededMiB, target(of: $0)) }
        var sizes = claims.map { claim in
            let excess = claim.assignedMiB - target(of: claim)
            return excess >= (isUrgent ? 1 : Self.shrinkStepMiB) ? target(of: claim) : claim.assignedMiB
        }
        var freeMiB = spareMiB
        func grow(by step: Int, upTo level: (MemoryClaim) -> Int) {
            for (index, claim) in claims.enumerated() where freeMiB > 0 {
                let definition = claim.definition
                let committed = definition.committedMiB(assignedMiB: sizes[index])
                let size = min(level(claim), definition.assignedMiB(committedMiB: committed + freeMiB))
                guard size > sizes[index], size - sizes[index] >= step || size == definition.memoryMiB else { continue }
                freeMiB -= definition.committedMiB(assignedMiB: size) - committed
                sizes[index] = size
            }
        }
        grow(by: 1) { min($0.neededMiB, target(of: $0)) }
        if returnsMemory { grow(by: Self.growthStepMiB, upTo: target(of:)) }
        return Dictionary(zip(claims.map(\.definition.id), sizes)) { $1 }
    }

    /// The memory that guests are about to release without falling below their demand.
    public func releasingMiB(of claims: [MemoryClaim]) -> Int {
        claims.reduce(0) { sum, claim in
            let kept = claim.definition.committedMiB(assignedMiB: max(target(of: claim), claim.neededMiB))
            return sum + max(claim.definition.committedMiB(assignedMiB: claim.assignedMiB) - kept, 0)
        }
    }

    private func target(of claim: MemoryClaim) -> Int { targetsMiB[claim.definition.id] ?? claim.assignedMiB }
}

extension MemoryClaim {
    fileprivate var neededMiB: Int { definition.clampedMemory(demandMiB ?? assignedMiB) }
}
