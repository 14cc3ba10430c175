import ClusterModel

/// The states of a QEMU that matter for ownership (`query-status` and `query-migrate`).
public enum QEMUCondition: Hashable, Sendable {
    case running
    case paused
    case ioError
    /// Runs while its memory is copied away.
    case sending
    /// Paused by itself before the last memory is sent (`pre-switchover`, `device`).
    case switchingOver
    /// All of it was sent and acknowledged (`postmigrate`).
    case sent
    /// Runs elsewhere, still sends memory (post-copy source).
    case postCopySource
    /// Waits for memory or receives it.
    case receiving
    /// All of it is here; never ran here.
    case received
    /// The guest shut down.
    case shutdown
    /// It stands still for good: only a new start helps.
    case broken(Breakdown)
}

/// Why a guest cannot go on, as QEMU names it (`RunState` in run-state.json).
public enum Breakdown: String, Hashable, Sendable, CaseIterable {
    case internalError = "internal-error"
    case guestPanicked = "guest-panicked"
    case watchdog

    /// What happened: a sentence.
    public var sentence: String {
        switch self {
        case .internalError: "QEMU cannot continue to run the guest (\(rawValue))."
        case .guestPanicked: "The guest kernel panicked (\(rawValue))."
        case .watchdog: "The guest hangs: its watchdog timer expired (\(rawValue))."
        }
    }

    /// The same, and what the operator can do.
    public func sentence(of vm: VMName) -> String { "\(sentence) Restart the VM with: apus vm start \(vm)" }
}

extension QEMUCondition {
    /// Joins what `query-status` and `query-migrate` say (`RunState` in run-state.json, `MigrationStatus` in migration.json; QEMU 7.2 to 10).
    ///
    /// - Parameters:
    ///   - hasShutDown: The guest was seen to switch itself off. A migration that is given up afterwards leaves QEMU as if it only waited.
    ///   - breakdown: The same of one that cannot go on.
    ///   - hasRefusedDisk: A disk has refused a request that the guest still waits for, which QEMU before 8.1 forgets in the same way.
    public init(runState: String, transfer: String, hasShutDown: Bool, breakdown: Breakdown?, hasRefusedDisk: Bool) {
        let transfer = Transfer(transfer)
        if transfer != .complete, transfer != .postCopy {
            if hasShutDown {
                self = .shutdown
                return
            }
            if let breakdown {
                self = .broken(breakdown)
                return
            }
        }
        switch (runState, transfer) {
        case ("shutdown", _): self = .shutdown
        case ("inmigrate", _): self = .receiving
        case ("postmigrate", .complete), ("finish-migrate", .complete): self = .sent
        case ("postmigrate", .postCopy), ("finish-migrate", .postCopy): self = .postCopySource
        case ("finish-migrate", _): self = .switchingOver
        case _ where Breakdown(rawValue: runState) != nil: self = .broken(Breakdown(rawValue: runState) ?? .internalError)
        case (_, .underWay): self = .sending
        case ("running", _): self = .running
        case ("io-error", _): self = .ioError
        // Its guest stood still when a migration failed, and goes on with `cont`. QEMU 8.1 and later say again what it was before.
        case ("postmigrate", .none): self = hasRefusedDisk ? .ioError : .paused
        default: self = .paused
        }
    }

    private enum Transfer {
        /// There was none, or it left everything here.
        case none
        case underWay, postCopy, complete

        init(_ status: String) {
            switch status {
            case "none", "cancelled", "failed": self = .none
            case "completed": self = .complete
            case "postcopy-active", "postcopy-paused", "postcopy-recover-setup", "postcopy-recover": self = .postCopy
            // Also one that a later version may bring: until it is over, it goes on.
            default: self = .underWay
            }
        }
    }
}
