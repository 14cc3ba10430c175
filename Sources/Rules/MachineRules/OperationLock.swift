/// A FIFO lock with preemption that serializes the operations on one VM.
///
/// The holder yields while it only waits for something external. An operation that powers off the VM can then preempt it, and reconciliation
/// can run beside a disk copy.
public struct OperationLock: Hashable, Sendable {
    public enum Purpose: Hashable, Sendable, CaseIterable {
        // What operators order.
        case start, shutDown, end, move, delete, change, copy
        // What the node does by itself.
        case create, reconcile, receive, discard, endForQuorum

        /// Whether it is for a machine that this node owns; what is still arriving is its source's.
        public var isRequest: Bool {
            switch self {
            case .start, .shutDown, .end, .move, .delete, .change, .copy: true
            case .create, .reconcile, .receive, .discard, .endForQuorum: false
            }
        }
        /// Whether it need not wait for one who only waits himself: for the guest to shut down, or for a disk that does not answer.
        public var overtakes: Bool { self == .end || self == .endForQuorum }
    }

    public struct Turn: Hashable, Sendable, Identifiable {
        public let id: Int
        public let purpose: Purpose
        /// He waits for something outside, and looks afterwards whether he was overtaken.
        public fileprivate(set) var isYielding = false
    }

    /// Whose turn it is.
    public private(set) var current: Turn?
    /// The node looks after the machine beside this copy of its disks, which takes hours: the guest must not stand still meanwhile for want of room, nor run on
    /// when another node owns it.
    ///
    /// That is safe, because the copying is done by QEMU, or by the data path below it, which know of every write. Whoever ordered it goes on only
    /// when nobody looks any more, and with the same QEMU; when that was ended or replaced he is overtaken. The disks of a machine that is stopped are
    /// read by the node itself, which does not yield: nothing may start it.
    public private(set) var copy: Turn?
    private var waiting: [Turn] = []
    private var last = 0

    public init() {}

    public var isFree: Bool { current == nil }

    /// Asks for a turn.
    ///
    /// - Parameter isStuck: A disk refuses what the guest writes: it stands still until it is elsewhere, so a move overtakes a copy.
    /// - Returns: The turn, and whether it begins now. Else it does when ``next(isStuck:)`` says so, unless ``giveUp(_:)`` comes first.
    public mutating func ask(for purpose: Purpose, isStuck: Bool = false) -> (turn: Turn, begins: Bool) {
        last += 1
        let turn = Turn(id: last, purpose: purpose)
        // Behind others of its kind.
        let place = purpose.overtakes ? waiting.firstIndex { !$0.purpose.overtakes } : nil
        waiting.insert(turn, at: place ?? waiting.endIndex)
        guard mayBegin(turn, isStuck) else { return (turn, false) }
        begin(turn)
        return (turn, true)
    }

    /// Lets the next one begin, if one may.
    public mutating func next(isStuck: Bool = false) -> Turn? {
        guard let next = waiting.first(where: { mayBegin($0, isStuck) }) else { return nil }
        begin(next)
        return next
    }

    private mutating func begin(_ turn: Turn) {
        waiting.removeAll { $0.id == turn.id }
        (current, copy) = (turn, nil)
    }

    private func mayBegin(_ turn: Turn, _ isStuck: Bool) -> Bool {
        guard let current else { return turn.id == waiting.first?.id }
        guard current.isYielding else { return false }
        return turn.purpose.overtakes || isStuck && turn.purpose == .move && current.purpose == .copy
    }

    /// For what can as well be done later.
    ///
    /// - Returns: nil while it is somebody's turn, except when the node looks after a machine whose disks are copied.
    public mutating func takeIfFree(for purpose: Purpose) -> Turn? {
        if let current {
            guard purpose == .reconcile, current.purpose == .copy, current.isYielding else { return nil }
            copy = current
        } else if !waiting.isEmpty {
            return nil
        }
        last += 1
        let turn = Turn(id: last, purpose: purpose)
        current = turn
        return turn
    }

    /// Whoever copies the machine beside this does nothing more to it. What he leaves is cleared away by the next who does.
    public mutating func endCopy() { copy = nil }

    /// Somebody waits no longer.
    public mutating func giveUp(_ turn: Turn) { waiting.removeAll { $0.id == turn.id } }

    /// Somebody is done. Whoever was overtaken has nothing to let go.
    public mutating func end(_ turn: Turn) {
        guard current?.id == turn.id else { return }
        (current, copy) = (copy, nil)
    }

    /// The one whose turn it is waits for something outside, or has done so.
    public mutating func setYielding(_ isYielding: Bool, _ turn: Turn) {
        if current?.id == turn.id { current?.isYielding = isYielding }
    }

    /// Whether it is still somebody's turn. While the node looks after the machine beside his copy he has to ask again: nil.
    public func has(_ turn: Turn) -> Bool? {
        if current?.id == turn.id { return true }
        return copy?.id == turn.id ? nil : false
    }
}
