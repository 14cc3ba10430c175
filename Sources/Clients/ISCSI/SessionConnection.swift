import CISCSI
import Foundation

/// One login to a target through libiscsi, for a thread that polls it: that of a session, or one that has other descriptors besides.
///
/// Nothing here blocks, and it never logs in again by itself. Belongs to one thread.
public final class SessionConnection {
    let context: OpaquePointer
    public let target: ISCSITarget
    private let silenceLimit: Duration
    private let answerLimit: Duration
    /// A lower bound for both limits that can change. It is evaluated only after a limit has passed.
    public var minimumTimeout: () -> Duration = { .zero }
    private var isLoggedIn = false
    /// nil during the login, and if libiscsi uses the connection directly.
    private var wire: SessionWire?
    /// The completions of requests that libiscsi canceled. ``close()`` runs them.
    private var canceled: [() -> Void] = []
    private var lastHeard = ContinuousClock.now
    /// For a sign of life that has not come.
    private var asked: (first: ContinuousClock.Instant, last: ContinuousClock.Instant)?
    private let login = Answered()
    private let logout = Answered()
    private var isClosed = false
    /// Why the session is over; nil while it is not.
    public internal(set) var loss: String?

    /// Where libiscsi's answer to a login or logout is put. Held until the context is gone.
    private final class Answered {
        var status: Int32?
        /// libiscsi's text at that moment; what it does afterwards may replace it.
        var text = ""
    }

    /// Begins to log in; ``loginOutcome()`` says when that is done.
    ///
    /// - Parameters:
    ///   - silenceLimit: How long the target may be mute before the session is given up; at least two seconds.
    ///   - answerLimit: The same for a target whose host is there: it acknowledges what it is sent, so the network is whole and the target busy. nil
    ///     where that makes no difference.
    public init(
        to target: ISCSITarget, as identity: ISCSISessionIdentity, silenceLimit: Duration = .seconds(5), answerLimit: Duration? = nil
    ) throws(ISCSIError) {
        try target.validate()
        guard let context = iscsi_create_context(target.initiator) else { throw .noResources("memory") }
        self.context = context
        self.target = target
        self.silenceLimit = max(silenceLimit, .seconds(2))
        self.answerLimit = max(answerLimit ?? .zero, self.silenceLimit)
        configure(identity)
        let result = iscsi_full_connect_async(
            context, target.portal, -1,
            { context, status, _, login in
                guard let login else { return }
                let answered = Unmanaged<Answered>.fromOpaque(login).takeUnretainedValue()
                answered.status = status
                answered.text = SessionConnection.errorText(of: context)
            }, Unmanaged.passUnretained(login).toOpaque())
        if result != 0 { loss = lastError }
    }
    deinit { close() }

    private func configure(_ identity: ISCSISessionIdentity) {
        iscsi_set_targetname(context, target.name)
        iscsi_set_session_type(context, ISCSI_SESSION_NORMAL)
        iscsi_set_header_digest(context, ISCSI_HEADER_DIGEST_NONE)
        let isid = identity.rawValue
        if isid & ISCSISessionIdentity.randomType == 0 {
            iscsi_set_isid_oui(context, UInt32(isid >> 24), UInt32(isid & 0xff_ffff))
        } else {
            iscsi_set_isid_random(context, UInt32(isid >> 16 & 0xff_ffff), UInt32(isid & 0xffff))
        }
        if let credentials = target.credentials {
            iscsi_set_initiator_username_pwd(context, credentials.user, credentials.secret)
        }
        // A lost session must be seen: its successor is another nexus and must not replay what this one left.
        iscsi_set_noautoreconnect(context, 1)
        // libiscsi would take a late PDU out of its lists even when half of it is on the wire. Limits are kept by whoever sends.
        iscsi_set_timeout(context, 0)
    }

    /// Whether the login has succeeded; nil while it goes on. To be asked after each turn until it says something.
    public func loginOutcome() -> Result<Void, ISCSIError>? {
        if isLoggedIn { return .success(()) }
        guard let status = login.status else { return loss.map { .failure(.loginFailed(target, reason: $0)) } }
        guard status == 0 else { return .failure(.loginFailed(target, reason: login.text)) }
        // Were this process killed, or the session given up, the kernel would go on sending what is queued, long after another
        // node took the disk over. With this, closing drops it.
        guard ciscsi_discard_on_close(iscsi_get_fd(context)) == 0 else {
            return .failure(.loginFailed(target, reason: "the socket does not support SO_LINGER"))
        }
        if ISCSILibrary.handlesNOPIn {
            // A child process must not keep the session open.
            guard fcntl(iscsi_get_fd(context), F_SETFD, FD_CLOEXEC) == 0 else {
                return .failure(.loginFailed(target, reason: "the socket does not support FD_CLOEXEC"))
            }
            // libiscsi sends data with writev(2), which raises SIGPIPE in this thread if the connection is broken.
            var signals = sigset_t()
            sigemptyset(&signals)
            sigaddset(&signals, SIGPIPE)
            pthread_sigmask(SIG_BLOCK, &signals, nil)
        } else {
            wire = SessionWire(context: context)
            guard wire != nil else { return .failure(.noResources("file descriptors")) }
        }
        isLoggedIn = true
        lastHeard = .now
        return .success(())
    }

    // MARK: A turn of the thread

    /// What to wait for.
    public var interest: pollfd {
        wire?.interest
            ?? pollfd(
                fd: iscsi_get_fd(context), events: Int16(truncatingIfNeeded: iscsi_which_events(context)) | ciscsi_peer_closed, revents: 0)
    }

    /// Carries over what there is, in both directions, and calls back for what was answered.
    ///
    /// - Parameter events: What poll(2) said of ``interest``. Once logged in also to be called after commands were sent, whatever that is.
    public func exchange(_ events: Int16) {
        if let wire {
            if let end = wire.exchange(isReadable: events & ~Int16(POLLOUT) != 0) { loss = loss ?? end }
            return
        }
        if isLoggedIn { return exchangeDirectly(events) }
        if iscsi_service(context, Int32(events & ~ciscsi_peer_closed)) < 0 { loss = loss ?? lastError }
        // What had come before the end was read just now.
        if events & (ciscsi_peer_closed | Int16(POLLHUP) | Int16(POLLERR)) != 0 {
            loss = loss ?? (events & Int16(POLLERR) != 0 ? lastError : "the target closed the connection")
        }
    }

    private func exchangeDirectly(_ events: Int16) {
        // After it has canceled its requests, libiscsi can still hold a partly sent PDU of a task that no longer exists.
        guard loss == nil else { return }
        if events & Int16(POLLIN) != 0, iscsi_service(context, Int32(POLLIN)) < 0 { loss = loss ?? lastError }
        if events & (ciscsi_peer_closed | Int16(POLLHUP) | Int16(POLLERR)) != 0 {
            // libiscsi sets no error text at the end of the stream.
            loss = events & Int16(POLLERR) != 0 ? "the connection was lost" : "the target closed the connection"
        }
        guard loss == nil, iscsi_which_events(context) & Int32(POLLOUT) != 0 else { return }
        // libiscsi sends each header and each payload separately. TCP_CORK combines them into full segments.
        let isBatch = iscsi_out_queue_length(context) > 1
        if isBatch { setCork(1) }
        if iscsi_service(context, Int32(POLLOUT)) < 0 { loss = loss ?? lastError }
        if isBatch { setCork(0) }
    }

    private func setCork(_ value: Int32) {
        var value = value
        if setsockopt(iscsi_get_fd(context), Int32(IPPROTO_TCP), TCP_CORK, &value, socklen_t(MemoryLayout<Int32>.size)) != 0 {
            loss = loss ?? "the socket does not support TCP_CORK"
        }
    }

    /// Whether everything that was sent is on the wire.
    public var isDrained: Bool { iscsi_out_queue_length(context) == 0 && iscsi_which_events(context) & Int32(POLLOUT) == 0 }

    // MARK: Signs of life

    func heard() {
        lastHeard = .now
        asked = nil
    }

    /// libiscsi ended a request by itself. It does so when the connection broke and it was told not to log in again.
    ///
    /// The target may still execute such a request. Its completion therefore waits for ``close()``, so that the owner finds it in flight
    /// when it handles the loss of the session.
    func noticed(status: Int32, completion: @escaping () -> Void) {
        guard status == SCSI_STATUS_CANCELLED.rawValue, !isClosed else { return completion() }
        loss = loss ?? lastError
        canceled.append(completion)
    }

    /// Whether the target's host has acknowledged something lately: then the network is whole, and who does not answer is busy.
    public var isHostThere: Bool {
        let silence = ciscsi_unacknowledged(wire?.descriptor ?? iscsi_get_fd(context))
        return silence >= 0 && .milliseconds(silence) < silenceLimit
    }

    /// Asks for a sign of life after a second of silence, and gives the session up when none comes. To be called twice a second.
    public func ping() {
        let now = ContinuousClock.now
        guard let asked else {
            if now - lastHeard >= .seconds(1) { ask(at: now) }
            return
        }
        let silence = now - asked.first + .seconds(1)
        if silence >= answerLimit || silence >= silenceLimit && !isHostThere, silence >= minimumTimeout() {
            loss = loss ?? "the target has not responded for \(Int(silence / .seconds(1))) s"
        } else if now - asked.last >= .seconds(1) {
            // Only what is sent is acknowledged.
            ask(at: now)
        }
    }

    private func ask(at now: ContinuousClock.Instant) {
        asked = (asked?.first ?? now, now)
        // libiscsi would put the question in front of a write's data, and break the session over its number. That data asks as well.
        guard isDrained else { return }
        let result = iscsi_nop_out_async(
            context,
            { _, status, _, me in
                guard let me, status == SCSI_STATUS_GOOD.rawValue else { return }
                Unmanaged<SessionConnection>.fromOpaque(me).takeUnretainedValue().heard()
            }, nil, 0, Unmanaged.passUnretained(self).toOpaque())
        if result != 0 { loss = loss ?? lastError }
    }

    var lastError: String { Self.errorText(of: context) }

    static func errorText(of context: OpaquePointer?) -> String {
        guard let context, let text = iscsi_get_error(context) else { return "the connection was lost" }
        let trimmed = String(cString: text).trimmingCharacters(in: .whitespacesAndNewlines.union(CharacterSet(charactersIn: ".")))
        return trimmed.isEmpty ? "the connection was lost" : trimmed
    }

    // MARK: End

    /// Says good-bye; ``hasLoggedOut`` tells when the target has answered.
    ///
    /// - Returns: False when that cannot be said any more.
    func beginLogout() -> Bool {
        iscsi_logout_async(
            context,
            { _, status, _, logout in
                guard let logout else { return }
                Unmanaged<Answered>.fromOpaque(logout).takeUnretainedValue().status = status
            }, Unmanaged.passUnretained(logout).toOpaque()) == 0
    }
    var hasLoggedOut: Bool { logout.status != nil }

    /// Ends the connection, and calls back for all that is in flight.
    public func close() {
        guard !isClosed else { return }
        isClosed = true
        loss = loss ?? "the session was closed"
        iscsi_destroy_context(context)
        wire?.close()
        for completion in canceled { completion() }
        canceled = []
    }
}
