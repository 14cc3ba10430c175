import CISCSI
import Foundation
import SCSI

/// Owns a connection, on the thread that calls ``run(_:identity:silenceLimit:loginLimit:mailbox:opened:)`` and on no other.
final class SessionLoop {
    let mailbox: SessionMailbox
    private let connection: SessionConnection
    /// With libiscsi, or answered by a limit and still with libiscsi.
    private var sent: [UInt64: PendingRequest] = [:]
    /// Not sent, because a reset of their logical unit is under way.
    private var held: [PendingRequest] = []
    /// At most one for each logical unit; later ones wait among ``held``.
    private var resets: [LogicalUnitNumber: PendingRequest] = [:]
    private var sentCount: UInt64 = 0
    /// Why the session ends, once that is certain.
    var loss: String? { connection.loss }

    private init(_ connection: SessionConnection, mailbox: SessionMailbox) {
        self.connection = connection
        self.mailbox = mailbox
    }

    static func run(
        _ target: ISCSITarget, identity: ISCSISessionIdentity, silenceLimit: Duration, loginLimit: Duration, mailbox: SessionMailbox,
        opened: CheckedContinuation<Result<Void, ISCSIError>, Never>
    ) {
        let connection: SessionConnection
        do throws(ISCSIError) {
            connection = try SessionConnection(to: target, as: identity, silenceLimit: silenceLimit)
        } catch {
            _ = mailbox.die(because: error.description)
            return opened.resume(returning: .failure(error))
        }
        let loop = SessionLoop(connection, mailbox: mailbox)
        if let failure = loop.logIn(within: loginLimit) {
            loop.end(because: failure.description, closing: [])
            return opened.resume(returning: .failure(failure))
        }
        opened.resume(returning: .success(()))
        loop.serve()
    }

    private func logIn(within limit: Duration) -> ISCSIError? {
        let deadline = ContinuousClock.now.advanced(by: limit)
        while true {
            switch connection.loginOutcome() {
            case .success: return nil
            case .failure(let error): return error
            case nil: break
            }
            guard ContinuousClock.now < deadline else { return .noAnswer(connection.target, after: limit) }
            turn(until: deadline)
            if mailbox.collect().mustClose { return .cancelled }
        }
    }

    // MARK: Service

    private func serve() {
        while loss == nil {
            turn(until: nextDeadline())
            let delivery = mailbox.collect()
            if delivery.mustClose {
                if !delivery.isAbrupt { logOut() }
                return end(because: "the session was closed", closing: delivery.closing, late: delivery.requests)
            }
            for request in delivery.requests { take(PendingRequest(request, loop: self)) }
            for id in delivery.cancelled { cancel(id) }
            expire()
            connection.ping()
            sendDrainedResets()
        }
        end(because: loss ?? "the session ended", closing: [])
    }

    /// One poll, and what libiscsi makes of it.
    private func turn(until deadline: ContinuousClock.Instant) {
        // libiscsi has no timers of its own; neither limit nor sign of life waits longer than this tick.
        let wait = min(max(deadline - .now, .zero), .milliseconds(500))
        let milliseconds = Int32(wait.components.attoseconds / 1_000_000_000_000_000) + 1
        var descriptors = [connection.interest, pollfd(fd: mailbox.wakeDescriptor, events: Int16(POLLIN), revents: 0)]
        guard poll(&descriptors, 2, milliseconds) >= 0 || errno == EINTR else {
            connection.loss = "poll failed: \(String(cString: strerror(errno)))"
            return
        }
        if descriptors[1].revents != 0 { mailbox.drainWakeups() }
        connection.exchange(descriptors[0].revents)
    }

    private func take(_ pending: PendingRequest) {
        guard resets[pending.request.lun] == nil else {
            held.append(pending)
            return
        }
        switch pending.request.work {
        case .reset:
            // Sent when everything queued before it is on the wire: libiscsi puts task management in front of its queue, and a write
            // that the reset overtakes would land after the barrier.
            resets[pending.request.lun] = pending
        case .command:
            sentCount += 1
            pending.order = sentCount
            guard loss == nil, pending.send(over: connection) else {
                return pending.fail(.transportLost, loss ?? lastError)
            }
            sent[pending.request.id] = pending
        }
    }

    private func sendDrainedResets() {
        guard loss == nil, !resets.isEmpty, connection.isDrained else { return }
        for reset in resets.values where !reset.isSent {
            sentCount += 1
            reset.order = sentCount
            guard reset.send(over: connection) else {
                reset.fail(.transportLost, lastError)
                finished(reset)
                continue
            }
            sent[reset.request.id] = reset
        }
    }

    /// libiscsi will not call back for this request any more.
    func finished(_ pending: PendingRequest) {
        sent[pending.request.id] = nil
        releaseReset(pending)
    }

    private func releaseReset(_ pending: PendingRequest) {
        guard resets[pending.request.lun] === pending else { return }
        resets[pending.request.lun] = nil
        let waiting = held
        held = []
        for next in waiting { take(next) }
    }

    /// The target has ended every command that it had for this logical unit; it answers none of them (SAM-5 5.3.3).
    func resetCompleted(_ reset: PendingRequest) {
        for other in sent.values where other.order < reset.order && other.request.lun == reset.request.lun {
            other.fail(.reset, "a reset of the logical unit aborted it")
        }
    }

    private func cancel(_ id: UInt64) { giveUp(.cancelled, "the request was canceled") { $0.request.id == id } }

    private func expire() {
        let now = ContinuousClock.now
        for pending in allOpen where pending.request.deadline <= now {
            giveUp(.deadline, "there was no response within \(pending.request.limit)") { $0 === pending }
        }
    }

    /// Lets the caller go. What is with libiscsi stays there, with its buffer.
    private func giveUp(_ cause: SCSITransportError.Cause, _ reason: String, _ isMeant: (PendingRequest) -> Bool) {
        for pending in allOpen where isMeant(pending) {
            pending.fail(cause, reason)
            held.removeAll { $0 === pending }
            releaseReset(pending)
        }
    }

    private var allOpen: [PendingRequest] { (sent.values + held + resets.values.filter { !$0.isSent }).filter(\.isOpen) }

    private func nextDeadline() -> ContinuousClock.Instant {
        allOpen.reduce(ContinuousClock.now.advanced(by: .milliseconds(500))) { min($0, $1.request.deadline) }
    }

    var lastError: String { connection.lastError }

    // MARK: End

    private func logOut() {
        let deadline = ContinuousClock.now.advanced(by: .seconds(1))
        guard connection.beginLogout() else { return }
        while loss == nil, !connection.hasLoggedOut, ContinuousClock.now < deadline { turn(until: deadline) }
    }

    /// Nothing is accepted any more, the connection goes, and everybody who waits is told.
    private func end(because reason: String, closing: [CheckedContinuation<Void, Never>], late: [SessionRequest] = []) {
        connection.loss = loss ?? reason
        let rest = mailbox.die(because: reason)
        for request in late + rest.requests { PendingRequest(request, loop: self).fail(.transportLost, reason) }
        for pending in held + resets.values where !pending.isSent { pending.fail(.transportLost, reason) }
        // Calls back for what is in flight; the objects stay until it is done.
        let inFlight = sent
        connection.close()
        for pending in inFlight.values { pending.fail(.transportLost, reason) }
        sent = [:]
        held = []
        resets = [:]
        for continuation in closing + rest.closing { continuation.resume() }
    }
}
