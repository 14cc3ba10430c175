/// The limits and requirements of fault tolerance (decision 0128).
public enum FaultTolerance {
    /// The memory of the relay on each of the two nodes: one checkpoint, and the held writes and frames.
    public static let bufferMiB = 384
    /// The first version of QEMU that can send checkpoints.
    public static let minimumQEMUVersion = "11.1"

    /// Whether a QEMU version, such as `11.1.4`, can send and receive checkpoints. An unknown version cannot.
    public static func supports(qemuVersion: String) -> Bool {
        !qemuVersion.split(separator: ".").map { Int($0.prefix(while: \.isNumber)) ?? 0 }.lexicographicallyPrecedes([11, 1])
    }

    /// How long the owner waits before it builds the next standby. Each attempt copies all memory, so the delay doubles up to 5 minutes.
    ///
    /// - Parameter failures: ``StandbyDrop/failures``.
    public static func retryDelay(afterFailures failures: Int) -> Duration {
        failures < 1 ? .zero : .seconds(min(1 << min(failures - 1, 9), 300))
    }

    /// The warning of a command that drops the standby of a VM.
    public static func suspensionWarning(about vm: VMName) -> String {
        "This operation suspends the fault tolerance of \(vm). Until a new standby is synchronized, a node failure reboots the VM."
    }
}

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

    /// The memory of the relay; 0 without fault tolerance.
    public var checkpointBufferMiB: Int { isFaultTolerant == true ? FaultTolerance.bufferMiB : 0 }
}

/// The checkpoints of a running VM that has the setting faultTolerance.
public struct FaultToleranceStatus: Hashable, Sendable, Codable {
    /// The progress of the protection.
    public enum State: String, Hashable, Sendable, Codable, CaseIterable {
        /// The owner is about to build a standby.
        case starting
        /// The standby receives the memory of the guest.
        case copying
        /// The standby receives checkpoints.
        case synchronized
        /// The VM has no standby.
        case unprotected
    }

    /// The guest can continue after a node failure only in the state synchronized.
    public var state: State
    /// Node of the standby. Absent if there is none.
    public var standby: NodeName?
    /// Why the VM has no standby.
    public var problem: String?
    /// Time between the last two checkpoints. It is the usual delay of the guest's network output.
    public var intervalMilliseconds: Double?
    /// Time for which the last checkpoint paused the guest.
    public var pauseMilliseconds: Double?
    /// Size of the last checkpoint.
    public var checkpointBytes: UInt64?

    /// Creates a status without measurements.
    public init(state: State, standby: NodeName? = nil, problem: String? = nil) {
        (self.state, self.standby, self.problem) = (state, standby, problem)
    }
}

/// What the guest of a fault-tolerant VM would do if its node failed now.
public struct RecoveryStatus: Hashable, Sendable, Codable {
    /// The effect on the guest.
    public enum Outcome: String, Hashable, Sendable, Codable, CaseIterable {
        /// The guest continues on its standby, with its memory and its connections.
        case continues
        /// The guest boots on another node.
        case reboots
        /// A fact is missing, or the failover itself would not work.
        case unknown
    }

    /// The outcome is unknown if a fact is missing, or if the failover itself would not work.
    public var outcome: Outcome
    /// Why the guest would not continue.
    public var reason: String?

    /// Creates a status.
    public init(_ outcome: Outcome, reason: String? = nil) { (self.outcome, self.reason) = (outcome, reason) }
}
