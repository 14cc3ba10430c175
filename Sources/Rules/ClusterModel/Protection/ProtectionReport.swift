public import Foundation

/// Whether the VMs would survive the next failure, and what to repair (decision 0064).
public struct ProtectionReport: Hashable, Sendable, Codable {
    /// The severity of the worst problem.
    public var verdict: ProtectionVerdict
    /// The verdict in one line. It names no VMs.
    public var summary: String
    /// The most severe first. One problem can affect many VMs.
    public var problems: [ProtectionProblem]
    /// Warnings about the configuration that do not affect the verdict. Absent if there are none.
    public var notices: [ProtectionProblem]?
    /// The acknowledged warnings, which are not among the problems and notices. Absent if there are none.
    public var acknowledgments: [Acknowledgment]?
    /// The effect of the failure of each node that is up.
    public var nodes: [FailureImpact] = []
    /// The effect of a witness failure; nil without a working witness.
    public var witness: FailureImpact?
    /// Sorted by name.
    public var machines: [VMProtection] = []

    /// Creates a report without nodes and VMs.
    public init(verdict: ProtectionVerdict, summary: String, problems: [ProtectionProblem] = []) {
        (self.verdict, self.summary, self.problems) = (verdict, summary, problems)
    }

    /// Sorts the problems, and derives the verdict and the summary. Problems precede good news, so that it cannot be read as a problem.
    public init(
        problems: [ProtectionProblem], machines: [VMProtection], notices: [ProtectionProblem] = [], acknowledgments: [Acknowledgment] = []
    ) {
        self.problems = problems.sorted { ($1.severity, $0.kind, $0.message) < ($0.severity, $1.kind, $1.message) }
        self.machines = machines
        self.notices = notices.isEmpty ? nil : notices
        self.acknowledgments = acknowledgments.isEmpty ? nil : acknowledgments
        verdict = self.problems.first?.severity ?? .ok
        func vms(_ state: ProtectionStatus.State) -> String? {
            let count = machines.count { $0.failover.state == state }
            return count == 0 ? nil : counted(count, "VM")
        }
        func subject(_ count: Int, _ noun: String, _ singular: String, _ plural: String) -> String? {
            count == 0 ? nil : "\(counted(count, noun)) \(count == 1 ? singular : plural)"
        }
        let sentences: [String?] = [
            problems.first { $0.kind == .quorum && $0.severity == .critical }?.message,
            subject(problems.count { $0.causedBy == nil }, "problem", "needs attention.", "need attention."),
            subject(notices.count, "notice", "needs review.", "need review."),
            problems.isEmpty && notices.isEmpty ? (acknowledgments.isEmpty ? "No problems found." : "No new problems found.") : nil,
            subject(acknowledgments.count, "warning", "is acknowledged.", "are acknowledged."),
            vms(.unprotected).map { "Failover does not work for \($0)." }, vms(.unknown).map { "Failover is unknown for \($0)." },
            vms(.protected).map { "Failover is ready for \($0)." },
        ]
        summary = sentences.compactMap(\.self).joined(separator: " ")
    }
}

/// The states of a monitoring plugin, the least severe first.
public enum ProtectionVerdict: String, Hashable, Sendable, Codable, OrderedCases {
    case ok, unknown, warning, critical

    /// The exit code that Nagios and compatible systems expect.
    public var exitCode: Int32 {
        switch self {
        case .ok: 0
        case .warning: 1
        case .critical: 2
        case .unknown: 3
        }
    }
}

/// A missing protection or redundancy.
public struct ProtectionProblem: Hashable, Sendable, Codable {
    /// What is affected. The raw values are also stored in the configuration.
    public enum Kind: String, Hashable, Sendable, Codable, OrderedCases {
        case failover, quorum, node, storage, witness, fencing
        case systemDisk = "system-disk"
        case clusterLink = "cluster-link"
        case storagePath = "storage-path"
        case uplink, backup, replica, firewall, memory, device
        case faultTolerance = "fault-tolerance"
        /// The state or the settings of a VM.
        case vm
        /// Anything else that needs review, such as a certificate.
        case cluster
    }

    public var kind: Kind
    public var severity: ProtectionVerdict
    public var message: String
    /// What the administrator can do. Empty if the message of a notice includes it.
    public var remedy: String
    /// The node that the problem is about.
    public var node: NodeName?
    /// The affected VMs.
    public var machines: [VMName]
    /// The labels of the affected volumes, for a problem of a volume, a Ceph pool or a file system.
    public var volumes: [String]?
    /// Identifies the problem until its text or its effects change. Absent for an effect of another problem.
    public var id: String?
    /// The ID of the problem that causes this one. Absent if this problem is a cause.
    public var causedBy: String?
    /// Whether an administrator can acknowledge the problem. True only if it and all of its effects are warnings.
    public var canAcknowledge: Bool?

    /// Creates a problem.
    public init(
        _ kind: Kind, _ severity: ProtectionVerdict, _ message: String, remedy: String, node: NodeName? = nil, machines: [VMName] = []
    ) {
        (self.kind, self.severity, self.message) = (kind, severity, message)
        (self.remedy, self.node, self.machines) = (remedy, node, machines)
    }
}

/// What the failure of one node, or of the witness, would do.
public struct FailureImpact: Hashable, Sendable, Codable {
    /// Absent for the witness.
    public var node: NodeName?
    public var verdict: ProtectionVerdict
    /// Absent if unknown.
    public var keepsQuorum: Bool?
    /// A phrase such as "2 VMs would restart on another node".
    public var summary: String

    /// Creates the result for a node or the witness.
    public init(node: NodeName?, verdict: ProtectionVerdict, keepsQuorum: Bool?, summary: String) {
        (self.node, self.verdict, self.keepsQuorum, self.summary) = (node, verdict, keepsQuorum, summary)
    }
}

/// The protection of one VM against the loss of its node, its data and its site.
public struct VMProtection: Hashable, Sendable, Codable {
    public var name: VMName
    public var failover: ProtectionStatus
    public var backup: ProtectionStatus
    public var replica: ProtectionStatus
    /// Whether the guest would continue or reboot after a node failure. Absent unless the VM is running and fault-tolerant.
    public var recovery: RecoveryStatus?

    /// Creates the result for one VM.
    public init(name: VMName, failover: ProtectionStatus, backup: ProtectionStatus, replica: ProtectionStatus) {
        (self.name, self.failover, self.backup, self.replica) = (name, failover, backup, replica)
    }
}

/// One kind of protection of one VM.
public struct ProtectionStatus: Hashable, Sendable, Codable {
    /// Whether the protection works.
    public enum State: String, Hashable, Sendable, Codable, CaseIterable {
        case protected
        /// The protection is configured, but does not work or is late.
        case unprotected
        /// The first backup or recovery point does not exist yet, and is not late.
        case pending
        /// A fact that the result depends on is missing.
        case unknown
        /// The protection is not configured, or does not apply.
        case off
    }

    /// The state is off if the protection is not configured, and pending before the first backup or recovery point.
    public var state: State
    /// Why the VM is not protected.
    public var reason: String?
    /// The node on which the VM would restart.
    public var destination: NodeName?
    /// The time of the newest good backup or recovery point.
    public var newestAt: Date?

    /// Creates a status.
    public init(_ state: State, reason: String? = nil, destination: NodeName? = nil, newestAt: Date? = nil) {
        (self.state, self.reason, self.destination, self.newestAt) = (state, reason, destination, newestAt)
    }
}
