/// A command whose data lies in memory of the sender's, so that nothing is copied. It is sent once.
open class SessionCommand {
    public enum DataDirection: Sendable {
        case none, fromDevice, toDevice
    }
    public struct Answer: Sendable {
        public var status: SCSIStatus
        public var sense: SCSISense?
        /// The residual count: the bytes of the buffer that were not transferred.
        public var missingByteCount: Int
        public init(status: SCSIStatus, sense: SCSISense? = nil, missingByteCount: Int = 0) {
            self.status = status
            self.sense = sense
            self.missingByteCount = missingByteCount
        }
    }
    /// The transport's handle for the command, while the transport has it.
    package final var task: OpaquePointer?
    /// What the target knows it by, from when it was sent.
    package final var taskName: (lun: LogicalUnitNumber, tag: UInt32, number: UInt32)?
    package final var isForgotten = false

    /// Whether ``answered(_:)`` was called.
    public private(set) final var isOver = false

    public init() {}

    /// Called once: the target has answered, or, with nil, the session ended before it did or the command was given up. Its memory is free.
    open func answered(_ answer: Answer?) {}

    /// The transport calls this to complete the command. Later calls have no effect.
    public final func end(_ answer: Answer?) {
        guard !isOver else { return }
        isOver = true
        answered(answer)
    }
}

/// What a target answers to a task management function (RFC 7143 section 11.6.1).
public struct TaskManagementResponse: RawRepresentable, Hashable, Sendable {
    public var rawValue: UInt32
    public init(rawValue: UInt32) { self.rawValue = rawValue }
    /// Nothing of the commands that it was for can change the medium any more.
    public static let complete = TaskManagementResponse(rawValue: 0)
    /// The target does not have the command: it has answered it, or was never given it in full.
    public static let noSuchTask = TaskManagementResponse(rawValue: 1)
}
