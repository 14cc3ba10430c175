/// The cgroup limits of a VM that is assigned less than its maximum (decision 0125).
public struct MemoryLimits: Hashable, Sendable {
    /// What a guest can exceed its assigned size by before the kernel throttles it.
    fileprivate static let toleranceMiB = 128

    /// `MemoryHigh`: the kernel throttles or swaps the process above this size.
    public let highMiB: Int
    /// `MemoryMax`: the kernel kills the process at this size.
    public let maxMiB: Int
    /// The cgroup also accounts for page tables, which are not part of the resident size.
    private let pageTablesMiB: Int

    /// Returns nil if the VM has its maximum, and therefore no limits.
    public init?(of definition: VMDefinition, assignedMiB: Int, acceleration: Acceleration) {
        guard assignedMiB < definition.memoryMiB else { return nil }
        highMiB = assignedMiB + definition.processOverheadMiB(with: acceleration) + Self.toleranceMiB
        maxMiB = highMiB + assignedMiB / 16
        pageTablesMiB = assignedMiB / 256
    }

    /// Whether these limits can be applied to a process without throttling it.
    public func allow(residentMiB: Int) -> Bool { residentMiB + pageTablesMiB <= highMiB - Self.toleranceMiB / 2 }

    /// Whether the kernel throttles a process with this resident size, or is about to.
    public func areExceeded(byResidentMiB residentMiB: Int) -> Bool { residentMiB + pageTablesMiB >= highMiB - Self.toleranceMiB / 4 }
}

extension VMDefinition {
    /// The memory of the guest and of QEMU.
    public var hostMemoryMiB: Int { memoryMiB + overheadMiB }

    /// QEMU's own data, the page tables, the checkpoint relay, and up to 1 GiB of L2 cache for each thin disk.
    private var overheadMiB: Int {
        let caches: UInt64 = disks.reduce(0) { $0 + ($1.isThin == true ? min($1.byteCount / 8_192, 1 << 30) : 0) }
        return memoryMiB / 256 + 64 + Int(caches >> 20) + checkpointBufferMiB
    }

    /// The memory that a QEMU process can use besides that of its guest. Nodes do not commit the translation cache of TCG.
    public func processOverheadMiB(with acceleration: Acceleration) -> Int { overheadMiB + (acceleration == .tcg ? 256 : 0) }

    /// The host memory that a node commits for an assigned size: ``MemoryLimits/maxMiB`` under KVM, and at most ``hostMemoryMiB``.
    public func committedMiB(assignedMiB: Int) -> Int {
        min(assignedMiB + assignedMiB / 16 + MemoryLimits.toleranceMiB, memoryMiB) + overheadMiB
    }

    /// The largest assigned size whose commitment does not exceed an amount. It can be below the minimum, and negative.
    public func assignedMiB(committedMiB: Int) -> Int {
        guard committedMiB < hostMemoryMiB else { return memoryMiB }
        let budget = committedMiB - overheadMiB - MemoryLimits.toleranceMiB
        return budget - (budget + 1) / 17
    }

    /// The memory that placement requires for an assigned size. It never exceeds that of a VM without dynamic memory.
    ///
    /// - Parameter assignedMiB: nil for the maximum.
    public func requiredMemoryMiB(assignedMiB: Int?) -> Int {
        guard let assignedMiB, assignedMiB < memoryMiB else { return memoryMiB + checkpointBufferMiB }
        return min(committedMiB(assignedMiB: assignedMiB), memoryMiB)
    }
}
