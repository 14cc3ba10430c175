import ClusterModel

/// The source's side of one migration: what happened goes in, what to do comes out.
///
/// The source decides alone, because it owns the machine until it has written otherwise on the shared disk. Its promises:
///
/// - Before ownership is committed the machine runs here, or can be made to: every failure leads to ``SourceEffect/keepMachine``.
/// - Ownership is committed only when the destination has acknowledged the whole machine (QEMU's return path), so nothing that can
///   fail is left but telling the destination to run it.
/// - From the moment the commit is sent this node never runs the machine again, unless the write certainly did not happen or the
///   destination hands ownership back. An unknown outcome is driven forward, never back: a write that is late cannot surprise us.
/// - A disk is written only by way of the node that owns the machine. So where the source's own way is broken the destination owns it for the
///   moment in which thin disks are written through it, and gives it back before any memory is sent (Docs/decisions/0025).
///
/// No clock and no I/O: time comes in with each fact, counted from the order.
public struct SourceMigration: Hashable, Sendable {
    public let order: MigrationOrder
    public let source: NodeName
    /// The epoch under which this node owns the machine.
    public private(set) var epoch: UInt64
    private let hasThinDisks: Bool
    /// The destination owns the machine, or will in a moment, only to let its disks be written.
    private var isLent = false
    public private(set) var phase = MigrationPhase.queued
    public private(set) var statistics: TransferStatistics?
    public private(set) var ladder: ConvergenceLadder
    /// How long each step may last without progress.
    public private(set) var timeouts: MigrationTimeouts
    private var forecast: SwitchoverForecast
    private var meter = ThroughputMeter()
    private var lastWork = Duration.zero
    private var enteredPhase = Duration.zero
    private var lastMovement = Duration.zero
    private var lastTransferred: UInt64 = 0
    /// Why the transfer is being ended, from the moment QEMU is told to.
    private var givenUp: SourceFailure?
    private var postCopyBegun = false
    /// Its link broke, or its last page was sent, before the destination ran.
    private var postCopyIsPaused = false
    private var postCopyIsComplete = false

    public init(order: MigrationOrder, source: NodeName, epoch: UInt64, hasThinDisks: Bool = false, memoryBytes: UInt64 = 0) {
        timeouts = MigrationTimeouts(memoryBytes: memoryBytes)
        forecast = SwitchoverForecast(kind: order.kind, memoryBytes: memoryBytes)
        self.hasThinDisks = hasThinDisks
        self.order = order
        self.source = source
        self.epoch = epoch
        ladder = ConvergenceLadder(order: order)
    }

    /// Whether the operator may still change their mind.
    public var canBeCancelled: Bool {
        switch phase {
        case .queued, .preparing, .transferring, .preSwitchover: givenUp == nil
        default: false
        }
    }

    /// Whether they did, and it is being ended for that.
    public var isCancelled: Bool { givenUp == .cancelled || phase == .cancelled }

    /// Whether memory is still to be sent; asked again just before QEMU is told to.
    public var maySend: Bool { phase == .transferring && givenUp == nil }

    /// Whether the switchover that QEMU waits for is still wanted; asked again just before it is told to go on.
    public var maySwitchOver: Bool { phase == .preSwitchover && givenUp == nil }

    /// Whether the guest is stopped or may be stopped within seconds, so that its frames must be recorded.
    public var isSwitchoverNear: Bool {
        switch phase {
        case .queued: false
        case .preparing, .transferring: order.kind == .quick || forecast.isNear || ladder.postCopyStarted
        default: true
        }
    }

    public var bytesPerSecond: UInt64 { meter.bytesPerSecond }

    /// The pause to expect if it switched over now; nil while nothing moves.
    public var predictedBlackout: Duration? {
        guard let statistics, meter.bytesPerSecond > 0 else { return nil }
        return .seconds(Double(statistics.remainingBytes) / Double(meter.bytesPerSecond)) + switchoverOverhead
    }

    /// Applies one fact.
    ///
    /// - Parameter now: Time since the order was accepted.
    /// - Returns: What to do, in this order. Facts that come too late, for instance an answer after a cancel, have no effects.
    public mutating func handle(_ fact: SourceFact, at now: Duration) -> [SourceEffect] {
        switch (fact, phase) {
        case (.admitted, .queued):
            enter(.preparing, at: now)
            return [.prepareBothEnds(allowedBlackout: ladder.allowedBlackout)]
        case (.destinationReady, .preparing):
            timeouts.notePreparation(took: now - enteredPhase)
            enter(.transferring, at: now)
            lastMovement = now
            // A quick migration stops the guest first, so that one pass is all there is to send.
            guard order.kind == .quick else { return [.startTransfer] }
            return [.stopGuest, hasThinDisks ? .writeMaps : .startTransfer]
        case (.mapsWritten, .transferring):
            return [.startTransfer]
        case (.mapsRefused, .transferring):
            guard maySend else { return [] }
            enter(.committing, at: now)
            isLent = true
            return [.commitOwnership(epoch: epoch + 1)]
        case (.ownershipWritten, .committing) where isLent, (.ownershipUnknown, .committing) where isLent:
            enter(.resuming, at: now)
            return [.borrowDisks(epoch: epoch + 1)]
        case (.disksReturned(let returned, let problem), .resuming) where isLent:
            (epoch, isLent) = (returned, false)
            if let problem { return fail(.transfer(problem), at: now) }
            enter(.transferring, at: now)
            lastMovement = now
            return [.startTransfer]
        case (.destinationBusy, .preparing):
            // The time of waiting for its turn does not count against the preparation.
            enter(.queued, at: now)
            return [.waitForDestination]
        case (.destinationFailed(let reason), .preparing), (.destinationFailed(let reason), .transferring),
            (.destinationFailed(let reason), .preSwitchover):
            return fail(.destination(order.destination, reason), at: now)
        case (.statistics(let statistics), _):
            note(statistics, at: now)
            return phase == .transferring ? climb(statistics, at: now) : []
        case (.reachedPreSwitchover, .transferring):
            enter(.preSwitchover, at: now)
            return maySwitchOver ? [.continueSwitchover] : []
        case (.deviceStateBegun, .preSwitchover):
            enter(.deviceState, at: now)
            return []
        case (.postCopyActive, .deviceState):
            // From here QEMU cannot go back (migration.json: postcopy-active). The machine still runs nowhere until ownership is written.
            enter(.committing, at: now)
            postCopyBegun = true
            return [.confirmReceived, .commitOwnership(epoch: epoch + 1)]
        case (.transferCompleted, .deviceState):
            enter(.committing, at: now)
            return [.commitOwnership(epoch: epoch + 1)]
        case (.transferCompleted, .committing), (.transferCompleted, .resuming):
            // Memory flows while ownership is written, and little of it may have been missing.
            postCopyIsComplete = true
            return []
        case (.transferCompleted, .postCopy):
            enter(.completed, at: now)
            return [.endSource, .finish(.moved)]
        case (.transferFailed(let reason), .transferring), (.transferFailed(let reason), .preSwitchover),
            (.transferFailed(let reason), .deviceState):
            return fail(givenUp ?? .transfer(reason), at: now)
        case (.transferCancelled, .transferring), (.transferCancelled, .preSwitchover), (.transferCancelled, .deviceState):
            return fail(givenUp ?? .transfer("QEMU canceled the transfer."), at: now)
        case (.sourceDied(let reason), .queued), (.sourceDied(let reason), .preparing), (.sourceDied(let reason), .transferring),
            (.sourceDied(let reason), .preSwitchover), (.sourceDied(let reason), .deviceState):
            enter(.failed, at: now)
            return [.discardDestination, .finish(.sourceDied(reason))]
        case (.sourceDied(let reason), .postCopy):
            enter(.failed, at: now)
            return [.discardDestination, .finish(.lost(reason))]
        case (.guestShutDown, _):
            return abandon(.guestShutDown(order.vm), at: now)
        case (.switchoverRejected(let reason), _):
            return abandon(.transfer(reason), at: now)
        case (.guestCrashed(let why), _):
            return abandon(.guestCrashed(order.vm, why), at: now)
        case (.ownershipWritten, .committing):
            enter(.resuming, at: now)
            return [.resumeDestination(epoch: epoch + 1)]
        case (.ownershipUnknown, .committing):
            // Forward only. The destination runs the guest only if its log has the change.
            enter(.resuming, at: now)
            return [.resumeDestination(epoch: epoch + 1)]
        case (.ownershipNotWritten(let reason), .committing):
            if postCopyBegun {
                enter(.failed, at: now)
                return [.discardDestination, .finish(.lost("The ownership record could not be written to the shared disk: \(reason)"))]
            }
            return fail(.ownership(reason), at: now)
        case (.destinationRuns, .committing), (.destinationRuns, .resuming):
            if postCopyBegun, !postCopyIsComplete {
                enter(.postCopy, at: now)
                lastMovement = now
                return postCopyIsPaused ? [.recoverPostCopy] : []
            }
            enter(.completed, at: now)
            return [.endSource, .finish(.moved)]
        case (.destinationGone(let returned, let reason), .committing), (.destinationGone(let returned, let reason), .resuming):
            guard let returned else {
                enter(.failed, at: now)
                return [.endSource, .finish(.destinationRestarts(reason))]
            }
            if postCopyBegun {
                enter(.failed, at: now)
                return [.endSource, .finish(.lost(reason))]
            }
            enter(.failed, at: now)
            return [.keepMachine(epoch: returned), .finish(.kept(.destination(order.destination, reason)))]
        case (.failedOver(let successor), .committing), (.failedOver(let successor), .resuming):
            enter(.failed, at: now)
            return [.endSource, .finish(.failedOver(to: successor))]
        case (.destinationLost(let reason), .postCopy):
            enter(.failed, at: now)
            return [.endSource, .finish(.lost(reason))]
        case (.postCopyPaused, .postCopy):
            return [.recoverPostCopy]
        case (.postCopyPaused, .committing), (.postCopyPaused, .resuming):
            // Ownership first, and the order to run: both cross the cluster's network, and no page is missed before the machine runs.
            postCopyIsPaused = true
            return []
        case (.cancelAsked, _):
            return cancel(at: now)
        case (.working, _):
            lastWork = now
            return []
        case (.tick, _):
            return watch(at: now)
        default:
            return []
        }
    }

    private mutating func enter(_ next: MigrationPhase, at now: Duration) {
        phase = next
        enteredPhase = now
    }

    private mutating func note(_ statistics: TransferStatistics, at now: Duration) {
        self.statistics = statistics
        forecast.note(statistics, allowedBlackout: ladder.allowedBlackout, at: now)
        meter.note(bytes: statistics.transferredBytes &+ statistics.savedBytes, at: now)
        guard statistics.progressBytes > lastTransferred else { return }
        lastTransferred = statistics.progressBytes
        lastMovement = now
    }

    /// Makes the transfer of a running guest converge.
    private mutating func climb(_ statistics: TransferStatistics, at now: Duration) -> [SourceEffect] {
        guard order.kind == .live, givenUp == nil else { return [] }
        switch ladder.step(statistics, bytesPerSecond: meter.bytesPerSecond) {
        case .allowBlackout(let blackout): return [.allowBlackout(blackout)]
        case .updateDowntimeLimit: return [.updateDowntimeLimit]
        case .throttleEarlier: return [.throttleEarlier]
        case .startPostCopy: return [.startPostCopy]
        case .giveUp:
            return giveUp(
                .cannotConverge(
                    order.vm, dirtyBytesPerSecond: statistics.dirtyBytesPerSecond, linkBytesPerSecond: meter.bytesPerSecond,
                    allowedMilliseconds: order.maxBlackoutMilliseconds), at: now)
        case nil: return []
        }
    }

    /// What would arrive is a machine that does nothing any more, and that nobody there can set going.
    private mutating func abandon(_ failure: SourceFailure, at now: Duration) -> [SourceEffect] {
        switch phase {
        case .queued, .preparing: fail(failure, at: now)
        case .transferring where givenUp == nil, .preSwitchover where givenUp == nil: giveUp(failure, at: now)
        default: []
        }
    }

    private mutating func cancel(at now: Duration) -> [SourceEffect] {
        guard canBeCancelled else { return [] }
        switch phase {
        case .queued:
            enter(.cancelled, at: now)
            return [.finish(.kept(.cancelled))]
        case .preparing:
            return fail(.cancelled, at: now)
        default:
            return giveUp(.cancelled, at: now)
        }
    }

    private mutating func fail(_ failure: SourceFailure, at now: Duration) -> [SourceEffect] {
        let wasTransferring = phase != .preparing && phase != .queued
        enter(failure == .cancelled ? .cancelled : .failed, at: now)
        // QEMU has resumed a guest that ran when its transfer ended; one that we stopped, or that waits in postmigrate, has not.
        return (wasTransferring ? [.keepMachine(epoch: epoch)] : []) + [.discardDestination, .finish(.kept(failure))]
    }
}

extension SourceMigration {
    /// The timeouts that do not depend on the guest or the hosts. ``MigrationTimeouts`` has the others.
    public enum Deadline {
        public static let queue = Duration.seconds(3_600)
        /// Post-copy waits this long for the link to come back.
        public static let postCopyStalled = Duration.seconds(60)
    }

    private mutating func watch(at now: Duration) -> [SourceEffect] {
        let inPhase = now - enteredPhase
        if let givenUp, [.transferring, .preSwitchover, .deviceState].contains(phase) {
            // Whatever QEMU still does with it, the destination does not run it without ownership.
            return inPhase > timeouts.ending ? fail(givenUp, at: now) : []
        }
        func hasTimedOut(_ timeout: Duration, since start: Duration) -> Bool {
            now - max(start, lastWork) > timeout || now - start > MigrationTimeouts.limit(for: timeout)
        }
        switch phase {
        case .queued where now - max(enteredPhase, lastWork) > Deadline.queue:
            enter(.failed, at: now)
            return [.finish(.kept(.deadline("The migration timed out after waiting an hour for other migrations to finish.")))]
        case .preparing where hasTimedOut(timeouts.preparing, since: enteredPhase):
            return fail(.destination(order.destination, "The node was not ready within \(Int(inPhase.seconds)) s."), at: now)
        case .transferring where hasTimedOut(timeouts.stalled, since: max(lastMovement, enteredPhase)):
            return giveUp(.linkStalled(order.vm, order.destination), at: now)
        case .preSwitchover where hasTimedOut(timeouts.command, since: enteredPhase):
            return giveUp(.deadline("QEMU on \(source) stopped responding during the switchover."), at: now)
        case .deviceState where hasTimedOut(timeouts.deviceState(order), since: enteredPhase):
            // The destination may have everything by now. It does not run it without ownership, so cancelling is safe.
            return giveUp(.linkStalled(order.vm, order.destination), at: now)
        case .postCopy where now - lastMovement > Deadline.postCopyStalled:
            enter(.failed, at: now)
            return [
                .endSource, .discardDestination,
                .finish(.lost("The migration link transferred no data for \(Int(Deadline.postCopyStalled.seconds)) s during post-copy.")),
            ]
        default:
            return []
        }
    }

    private mutating func giveUp(_ failure: SourceFailure, at now: Duration) -> [SourceEffect] {
        givenUp = failure
        enteredPhase = now
        return [.cancelTransfer]
    }
}
