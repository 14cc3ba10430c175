/// The first stage of reconciling a VM: whether its ownership has to be read at all.
///
/// ``MachineLife`` needs the ownership record, which costs a read of the shared disk. Most rounds find a VM as it should be, or find that
/// nothing can be decided, and end here.
public struct ReconcileTriage: Hashable, Sendable {
    /// What the node knows about the QEMU process of the VM.
    public enum Observation: Hashable, Sendable {
        /// QEMU has not been asked in this round.
        case pending
        /// There is no process.
        case absent
        /// A process exists, but the node has no monitor connection to it or has killed it. It may still run.
        case unreachable
        /// The monitor did not answer this time.
        case unanswered
        /// A migration has just delivered the VM, and its source is about to resume it.
        case awaitingSource
        /// QEMU reported this condition.
        case reported(QEMUCondition)
        /// The process has exited since the last round.
        case exited(afterShutdown: Bool)
    }

    /// What the node does next.
    public enum Action: Hashable, Sendable {
        /// Ask QEMU, then run the triage again.
        case observe
        /// Only update the displayed state.
        case refreshState
        /// Start the VM again if the drain of its node has ended.
        case checkDrain
        /// Nothing in this round.
        case wait
        /// Nothing for a while: the VM is stopped, and should be.
        case sleep
        /// Maintain the VM, which runs as it should.
        case care
        /// Read the ownership and follow ``MachineLife``, with this condition of QEMU.
        case decide(QEMUCondition?)
    }

    public var qemu = Observation.pending
    /// Whether the node has quorum and has compared all its VMs with the log.
    public var mayStart = false
    /// Whether the node belongs to an open epoch.
    public var isEpochOpen = false
    /// Whether log, ownership record and QEMU were found to agree in this epoch.
    public var isSettled = false
    /// Whether the ownership record has been read.
    public var hasRecord = false
    /// Whether the epoch of the VM's memory is known.
    public var hasEpoch = false
    /// Whether a migration is bringing the VM here.
    public var isArriving = false
    /// Whether the VM was sent to another node, and the outcome is not recorded yet.
    public var isLeaving = false
    /// Whether the VM was shut down for a drain and has no QEMU.
    public var isStoppedForDrain = false
    /// Whether the VM should run, as far as this node knows.
    public var shouldRun = false
    /// Whether the VM must stay paused, for a user or for lack of memory.
    public var isPaused = false

    /// Creates the facts for a node without quorum.
    public init() {}

    /// The action for these facts.
    public var next: Action {
        let isMigrating = isArriving || isLeaving
        guard mayStart || isEpochOpen && !isMigrating else { return .refreshState }
        let isKnown = isSettled && hasRecord
        switch qemu {
        case .pending: return isStoppedForDrain && isSettled ? .checkDrain : .observe
        case .unanswered, .awaitingSource: return .wait
        case .unreachable: return isSettled || isMigrating ? .wait : .decide(.running)
        case .absent: return isKnown && !shouldRun && !isMigrating ? .sleep : .decide(nil)
        case .reported(isPaused ? .paused : .running) where isKnown && hasEpoch && !isArriving: return .care
        case .reported(let condition): return .decide(condition)
        case .exited(let afterShutdown): return .decide(afterShutdown ? .shutdown : nil)
        }
    }
}
