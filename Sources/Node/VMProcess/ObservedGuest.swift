import ClusterModel
import MachineRules
import QMP

/// What a guest does, as its QEMU tells by itself.
package struct ObservedGuest {
    private let name: VMName
    package private(set) var state: VMRunState
    /// Why it is in that state, when there is something to say.
    package private(set) var note: String?
    /// Whether its processors are known to stand still; unlike ``state`` it says so also while the machine is moved.
    package private(set) var isHalted = false
    /// It switched itself off. QEMU says so only as long as no migration has touched its state.
    package private(set) var hasShutDown = false
    /// Why it cannot go on, which QEMU forgets in the same way.
    package private(set) var breakdown: Breakdown?
    /// The link of its post-copy broke, and not all of its memory is here yet: it may stand still for want of a page.
    private var lacksPages = false
    /// Its watchdog ran out in that time, which does not say that it hangs.
    private var isStarved = false
    /// A refused request is being repeated; until it is known whether that helped, nothing else is said of it.
    var isRetrying = false
    /// QEMU stops and resumes the guest for every checkpoint, so ``isHalted`` follows only the requests of the node service.
    var isCheckpointing = false { didSet { hasCheckpointed = true } }
    /// A checkpoint may have resumed a guest that has shut down or crashed.
    private var hasCheckpointed = false

    init(_ name: VMName, state: VMRunState) { (self.name, self.state) = (name, state) }

    package mutating func follow(_ event: QMPEvent.Kind) {
        switch event {
        case .stop where isCheckpointing, .resume where isCheckpointing: break
        case .stop:
            isHalted = true
            if state == .running { state = .paused }
        case .resume:
            isHalted = false
            if isRetrying { break }
            if state != .migrating { state = .running }
            note = nil
        case .blockIOError(let failure):
            set(.ioError, note: "A disk \(failure.operation) failed (\(failure.reason)). The guest is paused until the disk recovers.")
        case .shutdown(_, byGuest: true):
            hasShutDown = true
            note = "The guest shut down."
        // With any other action QEMU has done something about it, and the guest goes on.
        case .guestPanicked(action: "pause"): breakDown(.guestPanicked)
        case .guestPanicked(action: "run") where hasCheckpointed: breakDown(.guestPanicked)
        case .watchdog(action: "pause") where lacksPages: isStarved = true
        case .watchdog(action: "pause"): breakDown(.watchdog)
        case .migration(.postcopyPaused): lacksPages = true
        case .migration(.completed): lacksPages = false
        default: break
        }
    }

    private mutating func breakDown(_ why: Breakdown) {
        breakdown = why
        if state != .migrating { set(.crashed, note: why.sentence(of: name)) }
    }

    package mutating func set(_ state: VMRunState, note: String? = nil) { (self.state, self.note) = (state, note) }

    /// Why the guest is not running as it should; nil if it is. After a restart of the service, the state is unknown without a fault.
    package var problem: String? {
        switch state {
        case .ioError: note ?? "A disk request failed."
        case .crashed: note ?? "The guest has crashed."
        case .unknown: note
        default: nil
        }
    }

    /// QEMU was told to let it run, or to stop its processors.
    mutating func obeyed(isHalted: Bool) {
        self.isHalted = isHalted
        state = isHalted ? .paused : .running
        if !isHalted { isStarved = false }
    }

    /// What matters for ownership, from what QEMU says now and what it has forgotten.
    package mutating func condition(_ status: QMPRunState, _ transfer: QMPMigrationStatus, hasRefusedDisk: Bool) -> QEMUCondition {
        if status == .watchdog, isStarved { return .paused }
        if hasCheckpointed, hasShutDown { return .shutdown }
        if hasCheckpointed, let breakdown { return .broken(breakdown) }
        if isCheckpointing, [.running, .paused, .colo, .finishMigrate, .preLaunch].contains(status) {
            return isHalted ? .paused : .running
        }
        let condition = QEMUCondition(
            runState: status.name, transfer: (isCheckpointing ? .notStarted : transfer).name, hasShutDown: hasShutDown,
            breakdown: breakdown, hasRefusedDisk: hasRefusedDisk)
        // The event may have come while nobody listened, and of an internal error there is none.
        if case .broken(let why) = condition { breakdown = why }
        return condition
    }
}
