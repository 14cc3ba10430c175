import ClusterModel
public import Foundation

/// Work that takes a while, whoever asked for it and whichever node does it.
public struct ClusterTask: Hashable, Identifiable, Described {
    public enum Kind: String, Hashable, CaseIterable, Described {
        /// A machine moves; ``subject`` is its name.
        case migration
        /// A machine is made; ``subject`` is its name.
        case creation
        /// A node's machines leave it; ``subject`` is its name.
        case drain
        /// The configuration is tested.
        case validation
        /// Another change of the cluster or its nodes; or something that a machine was told to do, whose name is ``subject``.
        case change
    }
    public enum Outcome: String, Hashable, CaseIterable, Described { case done, failed, cancelled }

    /// ID of the task, and of its migration, validation or cluster operation. For a VM creation, the ID of the VM.
    public var id: UUID
    public var kind: Kind
    /// Name of the VM, node or cluster.
    public var subject: String
    /// Node that runs the task.
    public var node: NodeName?
    /// Title of the task.
    public var title: String
    /// Short description of the current step.
    public var step: String?
    /// Progress, from 0 to 1. Absent if unknown.
    public var fraction: Double?
    public var startedAt: Date
    /// Absent while the task is in progress.
    public var endedAt: Date?
    public var outcome: Outcome?
    /// Why the task failed.
    public var problem: String?
    /// User who started the task. Empty if the cluster started it, and absent if unknown.
    public var requestedBy: String?
    /// Whether the task can be canceled. Absent in the entry of a node that has forwarded the request to another node.
    public var canCancel: Bool?
    /// Why the task cannot be canceled.
    public var cancelRefusal: String?
    /// Endpoint that starts such a task, for example POST /v1/images.
    public var operation: String?
    /// The data that the current step has processed.
    public var completedBytes: UInt64?
    /// The data of the whole step.
    public var totalBytes: UInt64?
    /// The recent average rate.
    public var bytesPerSecond: UInt64?
    /// Estimated time until the current step completes.
    public var remainingSeconds: Double?

    public init(
        id: UUID, kind: Kind, subject: String, node: NodeName?, title: String, step: String? = nil, fraction: Double? = nil,
        startedAt: Date, endedAt: Date? = nil, outcome: Outcome? = nil, problem: String? = nil, requestedBy: String? = nil,
        canCancel: Bool? = nil
    ) {
        self.id = id
        self.kind = kind
        self.subject = subject
        self.node = node
        self.title = title
        self.step = step
        self.fraction = fraction
        self.startedAt = startedAt
        self.endedAt = endedAt
        self.outcome = outcome
        self.problem = problem
        self.requestedBy = requestedBy
        self.canCancel = canCancel
    }
}

extension ClusterTask {
    /// The problem of a task that was running when its node service stopped.
    public static func interruption(on node: NodeName?, result: String = "Check the event log for the result.") -> String {
        "The node service\(node.map { " on \($0)" } ?? "") stopped during this task. \(result)"
    }

    /// Throws the reason if the task cannot be canceled.
    public func requireCancelable() throws(APIError) {
        guard outcome == nil else { throw APIError(.refused, "The task \"\(title)\" has already finished.", node: node) }
        guard canCancel != false else {
            throw APIError(.refused, "The task \"\(title)\" cannot be canceled. \(cancelRefusal ?? "Wait for it to finish.")", node: node)
        }
    }
}
