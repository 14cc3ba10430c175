/// A FIFO lock with preemption that serializes the operations on one VM, as ``VMOperation/admission(during:)`` decides.
///
/// The holder yields while it only waits for something external. Another operation can then preempt it, or run beside its bulk copy.
/// A copy of a stopped VM never yields, because nothing may start the VM until the copy has ended. Only replication runs beside it.
public struct OperationLock: Hashable, Sendable {
    /// One operation's claim to the lock.
    public struct Turn: Hashable, Sendable, Identifiable {
        public let id: Int
        public let operation: VMOperation
        public fileprivate(set) var activity: VMActivity
        /// Whether the holder only waits, and checks afterwards that it still has the lock.
        public fileprivate(set) var isYielding = false
        /// Whether replication may run although the holder does not yield.
        fileprivate var allowsReplication = false
    }

    /// The holder of the lock.
    public private(set) var current: Turn?
    /// The bulk copy beside which ``current`` runs. It gets the lock back afterwards.
    private var suspended: Turn?
    /// Preempted zeroing that may still have a write in flight. Its space must not be attached or freed until it ends.
    private var draining: Turn?
    private var waiting: [Turn] = []
    private var last = 0

    public init() {}

    public var isFree: Bool { current == nil }
    /// The bulk copy that holds the lock, or that has lent it to ``current``.
    public var copy: Turn? { suspended ?? current.flatMap { $0.activity.isBulkCopy ? $0 : nil } }
    /// A waiting operation for which ``copy`` must be canceled.
    public var canceler: VMOperation? {
        copy.flatMap { copy in waiting.first { $0.operation.admission(during: copy.activity) == .cancel }?.operation }
    }

    /// Queues an operation. Unless it begins now, it begins when ``next()`` returns it.
    public mutating func ask(for operation: VMOperation) -> (turn: Turn, begins: Bool) {
        last += 1
        let turn = Turn(id: last, operation: operation, activity: operation.activity)
        let place = operation.isUrgent ? waiting.firstIndex { !$0.operation.isUrgent } : nil
        waiting.insert(turn, at: place ?? waiting.endIndex)
        guard waiting.first(where: mayBegin) == turn else { return (turn, false) }
        begin(turn)
        return (turn, true)
    }

    /// Takes the lock for work that can also be done later. Returns nil if the work would have to wait.
    public mutating func takeIfFree(for operation: VMOperation) -> Turn? {
        let (turn, begins) = ask(for: operation)
        if !begins { giveUp(turn) }
        return begins ? turn : nil
    }

    /// Begins the first waiting operation that may begin.
    public mutating func next() -> Turn? {
        guard let next = waiting.first(where: mayBegin) else { return nil }
        begin(next)
        return next
    }

    private func mayBegin(_ turn: Turn) -> Bool {
        if let draining, turn.operation.admission(during: draining.activity) == .wait { return false }
        guard let current else { return true }
        guard current.isYielding || current.allowsReplication && turn.operation == .replicate, suspended == nil else { return false }
        // A bulk copy loses the lock only through `revokeCopy()`, so that its task is always canceled too.
        return turn.operation.admission(during: current.activity) == (current.activity.isBulkCopy ? .run : .cancel)
    }

    private mutating func begin(_ turn: Turn) {
        giveUp(turn)
        (suspended, current) = (copy, turn)
    }

    /// Takes the lock from a canceled copy if it is yielding. Otherwise, the copy keeps the lock until it ends.
    public mutating func revokeCopy() {
        guard let copy, copy.isYielding else { return }
        end(copy)
        if copy.activity == .zeroing { draining = copy }
    }

    /// Removes an operation from the queue.
    public mutating func giveUp(_ turn: Turn) { waiting.removeAll { $0.id == turn.id } }

    /// Releases the lock, unless the operation was preempted.
    public mutating func end(_ turn: Turn) {
        if draining?.id == turn.id { draining = nil }
        if suspended?.id == turn.id { suspended = nil }
        if current?.id == turn.id { (current, suspended) = (suspended, nil) }
    }

    /// Records that the holder begins or ends a bulk copy.
    public mutating func setActivity(_ activity: VMActivity, _ turn: Turn) {
        guard current?.id == turn.id else { return }
        current?.activity = activity
        current?.allowsReplication = false
    }

    /// Lets replication run beside the bulk copy of a stopped VM, until the activity changes.
    public mutating func allowReplication() { if current?.activity.isBulkCopy == true { current?.allowsReplication = true } }

    /// Records that the holder begins or ends a wait for something external.
    public mutating func setYielding(_ isYielding: Bool, _ turn: Turn) {
        if current?.id == turn.id { current?.isYielding = isYielding }
    }

    /// Whether an operation still has the lock; nil while another operation runs beside it.
    public func has(_ turn: Turn) -> Bool? {
        if current?.id == turn.id { return true }
        return suspended?.id == turn.id ? nil : false
    }
}
