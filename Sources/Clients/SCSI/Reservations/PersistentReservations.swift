/// SCSI-3 persistent reservations of one logical unit, through one nexus (SPC-4 5.12).
///
/// The type is always Write Exclusive, Registrants Only: everybody reads, registered nexuses write, and one PREEMPT takes the right to
/// write from a node. Nothing here registers, repeats a registration or takes a reservation by itself: that is for whoever has quorum.
///
/// **Unit attentions.** A command that meets one was not begun (SAM-5 5.14). Reset (29h), reservations released (2Ah/04h) and the like are
/// taken note of by the device and the command is sent again. 2Ah/03h and 2Ah/05h say that this nexus was preempted: that is
/// ``ReservationError/preempted(disk:command:)`` and never repeated.
///
/// **What targets do not agree on.** tgt binds a registration to the session, so a new login is not registered and its old registration
/// stays as an orphan that nobody can unregister: ``adopt(orphan:key:until:)``. What a victim has under way is ended by a reset and not by
/// PREEMPT AND ABORT, which tgt does not have and Linux's own target does by half: ``fence(_:key:until:)``.
public actor PersistentReservations {
    public nonisolated let lun: LogicalUnitNumber
    /// For messages.
    public nonisolated let disk: String
    let transport: any SCSITransport
    private var survivePowerLoss: Bool
    public static let type = ReservationType.writeExclusiveRegistrantsOnly

    /// - Parameter survivePowerLoss: Registrations are kept when the device loses power (APTPL), where it can do that.
    public init(_ lun: LogicalUnitNumber, of transport: any SCSITransport, disk: String, survivePowerLoss: Bool = false) {
        self.survivePowerLoss = survivePowerLoss
        self.lun = lun
        self.transport = transport
        self.disk = disk
    }

    // MARK: Reading

    /// Every registered key, one for each nexus, however many they are.
    public func keys(until deadline: ContinuousClock.Instant) async throws(ReservationError) -> RegisteredKeys {
        var byteCount: UInt16 = 2_048
        while true {
            let found = try parse(RegisteredKeys.init, try await run(.readKeys(byteCount: byteCount), until: deadline))
            // 8,190 keys are more than any array keeps.
            guard found.isTruncated, byteCount < 65_528 else { return found }
            byteCount = byteCount > 16_384 ? 65_528 : byteCount * 4
        }
    }

    public func reservation(until deadline: ContinuousClock.Instant) async throws(ReservationError) -> CurrentReservation {
        try parse(CurrentReservation.init, try await run(.readReservation, until: deadline))
    }

    /// Whether the device can be a cluster disk.
    ///
    /// - Throws: ``ReservationError/unsupported(disk:what:)`` when it has no persistent reservations or not the type that is needed.
    @discardableResult
    public func capabilities(until deadline: ContinuousClock.Instant) async throws(ReservationError) -> ReservationCapabilities {
        let reply: SCSIReply
        do throws(ReservationError) { reply = try await run(.reportReservationCapabilities, until: deadline) } catch {
            guard case .refused(_, _, .checkCondition, let sense?) = error, sense.key == .illegalRequest else { throw error }
            throw .unsupported(disk: disk, what: "persistent reservations")
        }
        let found = try parse(ReservationCapabilities.init, reply)
        guard found.types?.contains(Self.type) ?? true else { throw .unsupported(disk: disk, what: "the reservation type \(Self.type)") }
        return found
    }

    // MARK: Registering

    /// Registers this nexus, which must not be registered, or changes its key from `old`.
    public func register(
        _ key: ReservationKey, replacing old: ReservationKey = .none, until deadline: ContinuousClock.Instant
    ) async throws(ReservationError) {
        try await register(until: deadline) { .register(old: old, new: key, persistent: $0) }
    }

    /// Registers this nexus whatever it was before.
    public func registerIgnoringExisting(_ key: ReservationKey, until deadline: ContinuousClock.Instant) async throws(ReservationError) {
        try await register(until: deadline) { .registerAndIgnore(new: key, persistent: $0) }
    }

    private func register(
        until deadline: ContinuousClock.Instant, _ action: (_ persistent: Bool) -> ReservationAction
    ) async throws(ReservationError) {
        do throws(ReservationError) {
            return try await change(action(survivePowerLoss), until: deadline)
        } catch .refused(_, _, .checkCondition, let sense?)
            where survivePowerLoss && sense.key == .illegalRequest && !sense.isRegistrationTableFull && !sense.isUnitGone
        {
            // A registration without APTPL switches it off for all nodes, so no other error may lead here.
            survivePowerLoss = false
        }
        try await change(action(false), until: deadline)
    }

    /// Ends this nexus's registration; the reservation goes with it if this nexus holds it.
    public func unregister(_ key: ReservationKey, until deadline: ContinuousClock.Instant) async throws(ReservationError) {
        // The last registration of all nodes decides whether the device keeps any of them without power (SPC-4 5.12.5).
        try await register(until: deadline) { .register(old: key, new: .none, persistent: $0) }
    }

    /// Ends this nexus's registration, unless the reservation would go with it: then nodes that were fenced could write, too.
    ///
    /// Whoever holds the reservation was not fenced since it has that: a fence takes it over.
    public func withdraw(_ key: ReservationKey, until deadline: ContinuousClock.Instant) async throws(ReservationError) {
        guard try await reservation(until: deadline).holder?.key != key else { return }
        try await unregister(key, until: deadline)
    }

    /// Registers this node again after registrations of earlier sessions of its were removed.
    ///
    /// Linux's own target notes once for each initiator and port that it may write, and forgets that with any registration of the two that goes
    /// (`__core_scsi3_free_registration` in target_core_pr.c). The new one stands, and its writes are refused; so it has to go, too, and be made anew.
    /// Where this node holds the reservation, that would go with it. There the nexus that holds it stays: it may write in any case.
    public func registerAnew(_ key: ReservationKey, until deadline: ContinuousClock.Instant) async throws(ReservationError) {
        let own = try await keys(until: deadline).keys.count { $0 == key }
        if try await reservation(until: deadline).holder?.key != key {
            try await repeatWherePreempted(until: deadline) { () async throws(ReservationError) in
                try await unregister(key, until: deadline)
            }
        } else if own > 1 {
            try await preempt(key, key: key, until: deadline)
        }
        try await repeatWherePreempted(until: deadline) { () async throws(ReservationError) in
            try await registerIgnoringExisting(key, until: deadline)
        }
    }

    /// Each path of this node is told once that a registration of the node was preempted, also when it did that itself.
    private func repeatWherePreempted(
        until deadline: ContinuousClock.Instant, _ step: () async throws(ReservationError) -> Void
    ) async throws(ReservationError) {
        while true {
            do throws(ReservationError) { return try await step() } catch {
                guard case .preempted = error, ContinuousClock.now < deadline else { throw error }
            }
        }
    }

    // MARK: The reservation

    /// Takes the reservation if it is free or this nexus has it already; else it is a conflict.
    public func reserve(_ key: ReservationKey, until deadline: ContinuousClock.Instant) async throws(ReservationError) {
        try await change(.reserve(key: key, Self.type), until: deadline)
    }

    /// Gives the reservation back and stays registered. A no-operation for a registered nexus that does not hold it.
    public func release(_ key: ReservationKey, until deadline: ContinuousClock.Instant) async throws(ReservationError) {
        try await change(.release(key: key, Self.type), until: deadline)
    }

    /// Removes everything: every registration and the reservation. Every other nexus then sees 2Ah/03h.
    public func clear(_ key: ReservationKey, until deadline: ContinuousClock.Instant) async throws(ReservationError) {
        try await change(.clear(key: key), until: deadline)
    }

    /// Removes the victim's registrations and, if it held the reservation, takes that over.
    ///
    /// No fence by itself: on tgt a write of the victim that was under way landed seconds later. ``fence(_:key:until:)`` is one.
    /// - Throws: ``ReservationError/conflict(disk:command:)`` when nothing is registered under `victim`: somebody was quicker.
    public func preempt(
        _ victim: ReservationKey, key: ReservationKey, until deadline: ContinuousClock.Instant
    ) async throws(ReservationError) {
        try await change(.preempt(key: key, victim: victim, Self.type), until: deadline)
    }

    /// Takes over what an earlier session of this same node left: its registration and, with it, the reservation.
    ///
    /// This nexus must be registered. The orphan may bear the same key: PREEMPT of one's own key removes every registration under it but
    /// the one that asks (SPC-4 5.12.11.2.3; tgt does so), and with them those of this node's other paths. The barrier ends what the old session had
    /// under way.
    public func adopt(orphan: ReservationKey, key: ReservationKey, until deadline: ContinuousClock.Instant) async throws(ReservationError) {
        try await preempt(orphan, key: key, until: deadline)
        try await barrier(until: deadline)
        try await registerAnew(key, until: deadline)
    }

    // MARK: Commands

    private func change(_ action: ReservationAction, until deadline: ContinuousClock.Instant) async throws(ReservationError) {
        _ = try await run(.reserve(action), until: deadline, isRead: false)
    }

    private func run(
        _ command: SCSICommand, until deadline: ContinuousClock.Instant, isRead: Bool = true
    ) async throws(ReservationError) -> SCSIReply {
        do throws(SCSICommandFailure) {
            return try await transport.execute(
                command, on: lun, of: disk, until: deadline, isRepeatable: isRead, longestPause: .milliseconds(100))
        } catch {
            switch error {
            case .transport(let error) where error.cause == .reset:
                throw .interrupted(disk: disk, command: command.name, last: "a reset issued by this node")
            case .transport(let error): throw .transport(error)
            case .notReady(let last): throw .notReady(disk: disk, command: command.name, last: last)
            case .conflict: throw .conflict(disk: disk, command: command.name)
            case .preempted: throw .preempted(disk: disk, command: command.name)
            case .aborted(let reply):
                throw .interrupted(disk: disk, command: command.name, last: reply.sense?.description ?? reply.status.description)
            case .refused(let reply): throw .refused(disk: disk, command: command.name, reply.status, reply.sense)
            }
        }
    }

    private func parse<Value>(
        _ parser: ([UInt8]) throws(MalformedData) -> Value, _ reply: SCSIReply
    ) throws(ReservationError) -> Value {
        do throws(MalformedData) { return try parser(reply.data) } catch { throw .malformed(disk: disk, error) }
    }
}
