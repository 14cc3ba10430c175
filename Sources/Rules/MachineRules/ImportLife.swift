import ClusterModel

/// Selects the next step of an import from its stored state and from the log (decision 0085). Every step can be repeated.
public struct ImportLife: Hashable, Sendable, Codable {
    /// Where the disks come from.
    public enum Kind: String, Hashable, Sendable, Codable, CaseIterable { case file, cold, warm }

    /// What the cluster has of the new VM.
    public enum Target: Hashable, Sendable, CaseIterable {
        case absent
        /// An incomplete VM on this node whose disks have unknown content.
        case partial
        /// An incomplete VM that this node has kept for the import without interruption.
        case reserved
        /// An incomplete VM of another node or operation.
        case foreign
        case complete
    }

    /// A unit of work.
    public enum Step: Hashable, Sendable {
        /// Creates the VM from a file, or reserves it with empty disks.
        case create
        /// Copies the disks, or their changes.
        case sync
        /// Locks the source, shuts it down, and copies the last changes.
        case cutOver
        /// Unlocks the source, and returns to synchronization.
        case abortCutover
        /// Marks the VM as complete, and starts it.
        case activate
        /// Removes temporary data, and completes the import.
        case finish
        /// Fails the import, because the copied data is lost.
        case abandon
        /// Removes the incomplete VM.
        case discard
        /// Unlocks and cleans up the source, and ends the import.
        case release
    }

    public let kind: Kind
    public var phase = ImportPhase.copying
    /// Set before the first write to the disks of a reserved VM.
    public var hasWritten = false
    /// Set before the source is locked, and cleared after it is unlocked.
    public var mayBeLocked = false
    /// Set after ``Step/activate``, so that a retry does not start a VM that a user has stopped.
    public var isActivated = false
    /// Why the import, or its last cutover, has failed.
    public var failure: String?

    /// Describes a new import.
    public init(_ kind: Kind) { self.kind = kind }

    /// Whether a user can cancel the import.
    public var isCancelable: Bool { !phase.isFinal && phase != .finishing }

    /// Returns the next step; nil if the import has ended.
    public func step(with target: Target) -> Step? {
        switch phase {
        case .completed, .canceled, .failed, .rolledBack: return nil
        case .canceling:
            // The cancellation came too late.
            if kind == .file, target == .complete, failure == nil { return .finish }
            return target == .partial || target == .reserved ? .discard : .release
        case .finishing:
            if isActivated { return .finish }
            return target == .reserved || target == .complete ? .activate : .abandon
        case .cuttingOver:
            guard target == .reserved else { return .abandon }
            return failure == nil ? .cutOver : .abortCutover
        case .copying, .ready:
            switch target {
            case .reserved: return .sync
            case .absent: return hasWritten ? .abandon : .create
            case .partial: return hasWritten ? .abandon : .discard
            case .foreign: return .abandon
            case .complete: return kind == .file ? .finish : .abandon
            }
        }
    }

    /// Applies the result of a step that has succeeded. A request that has arrived during the step takes precedence.
    ///
    /// - Parameter isExact: Whether the source is off, and the disks match it.
    public mutating func complete(_ step: Step, isExact: Bool = false) {
        switch step {
        case .create, .discard: break
        case .sync:
            guard phase == .copying else { return }
            if kind == .warm { phase = .ready } else if isExact { phase = .finishing }
        case .cutOver: if phase == .cuttingOver, isExact { phase = .finishing }
        case .abortCutover:
            mayBeLocked = false
            if phase == .cuttingOver { phase = .ready }
        case .activate: isActivated = true
        case .finish: phase = .completed
        case .abandon:
            phase = .canceling
            failure = "The incomplete VM was deleted, or was reassigned while its node was down. Import the VM again."
        case .release: phase = failure == nil ? .canceled : .failed
        }
    }

    /// How often a step may fail in a row; nil if it is retried until a user cancels the import.
    ///
    /// - Parameter isTransient: Whether the error is a lost connection or a similar condition that ends without a change to the import.
    public func attemptLimit(of step: Step, isTransient: Bool) -> Int? {
        switch step {
        case .create: isTransient ? 10 : 1
        // A complete copy is too expensive to discard automatically.
        case .sync: isTransient || phase != .copying ? nil : 5
        // A source must not shut down hours after the request.
        case .cutOver: isTransient ? 15 : 3
        case .finish: 3
        case .release: isTransient || mayBeLocked ? nil : 3
        case .abortCutover, .activate, .abandon, .discard: nil
        }
    }

    /// Applies the result of a step that has reached its ``attemptLimit(of:isTransient:)``.
    public mutating func giveUp(_ step: Step, because reason: String) {
        switch step {
        case .create, .sync: if phase == .copying { (phase, failure) = (.canceling, reason) }
        case .cutOver: if phase == .cuttingOver { failure = "The cutover failed. \(reason) Check that the source VM is running." }
        case .finish, .release: complete(step)
        case .abortCutover, .activate, .abandon, .discard: break
        }
    }

    /// The delay after consecutive failures.
    public static func retryDelay(after failures: Int) -> Duration { .seconds(min(1 << min(max(failures - 1, 0), 5), 30)) }

    /// The delay between two passes. A pass that compares checksums reads whole disks, so it runs less often.
    public static func syncInterval(after pass: Duration, hasCompared: Bool) -> Duration {
        max(.seconds(5), hasCompared ? min(pass * 4, .seconds(3_600)) : .zero)
    }
}
