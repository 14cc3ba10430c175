import ClusterModel
import Foundation
import SCSI

/// The node's session: kept alive, opened anew when it was lost, and reset without anything overtaking the reset.
final class SessionLink {
    private let target: String
    private let clock: () -> ContinuousClock.Instant
    /// nil for a link that follows another one.
    private let connect: (() throws -> any TargetConnection)?
    private var connection: (any TargetConnection)?
    private var isReady = false
    private var loginBegan: ContinuousClock.Instant
    private var nextLogin: ContinuousClock.Instant
    /// ``DataPathStatus/session``; the last one that there was.
    private var lastSession = UInt64(UInt32.random(in: 1 ... .max)) << 16
    private(set) var problem: String?
    private(set) var units: [DiskID: DiskUnit] = [:]
    let serviceWrites = ServiceWrites()
    let buffers = BufferPool()
    /// What zeros are written from.
    let zeros: DiskMemory
    /// Told to the node service soon.
    private(set) var hasChanged = true

    private struct Reset {
        var lun: LogicalUnitNumber
        /// It only has to end the commands of another node.
        var isForFence: Bool
        /// It is a late reset for a fence, and commands no longer wait for it.
        var isPassed = false
        var sentAt: ContinuousClock.Instant?
        var isSent: Bool { sentAt != nil }
        var done: (Bool) -> Void
    }
    private var resets: [Reset] = []
    private var endings: [CommandEnding] = []

    /// - Parameters:
    ///   - target: For messages.
    ///   - clock: What time it is; nothing here asks another one.
    ///   - connect: Begins to log in.
    init(
        to target: String, clock: @escaping () -> ContinuousClock.Instant = { .now },
        connect: (() throws -> any TargetConnection)?
    ) {
        self.target = target
        self.clock = clock
        self.connect = connect
        (loginBegan, nextLogin) = (clock(), clock())
        zeros = DiskMemory(byteCount: 1 << 20, for: buffers.makeOwner())
    }

    var now: ContinuousClock.Instant { clock() }

    /// ``DataPathStatus/session``.
    var session: UInt64 { isReady ? lastSession : 0 }

    /// See ``TargetConnection/completesEveryCommand``.
    var completesEveryCommand: Bool { connection?.completesEveryCommand ?? false }

    func unit(_ disk: DiskID) -> DiskUnit {
        let unit = units[disk] ?? DiskUnit(disk, link: self)
        units[disk] = unit
        return unit
    }

    func noteChange() { hasChanged = true }
    func changesAreTold() { hasChanged = false }

    // MARK: A turn of the thread

    /// What to wait for; nil while there is no connection.
    var interest: pollfd? { connection?.interest }

    func exchange(_ events: Int16) {
        guard let connection else { return }
        connection.exchange(events)
        guard !isReady else {
            // One may have waited for what was on its way out.
            if !resets.isEmpty { sendResets() }
            if !endings.isEmpty { endCommands() }
            return
        }
        switch connection.loginState(after: now - loginBegan) {
        case .ready:
            isReady = true
            lastSession += 1
            problem = nil
            hasChanged = true
            log("logged in to \(target)")
        case .failed(let reason): lose(reason)
        case .pending: break
        }
    }

    /// For a LOGICAL UNIT RESET. Targets answer it when what was under way is over, so a slow one takes long.
    static let resetLimit = Duration.seconds(120)

    /// How long commands wait for the reset of a fence. Most targets answer within it, so that the reset ends few commands of this node.
    static let fenceHoldLimit = Duration.seconds(1)

    /// How long a target may be mute while its host is there: as long as controllers take to change places.
    static let answerLimit = Duration.seconds(30)

    /// Signs of life, resets that wait, and a new session where there is none.
    ///
    /// - Returns: When to look again at the latest.
    func look(at now: ContinuousClock.Instant) -> ContinuousClock.Instant {
        var next = now + .milliseconds(500)
        if let connection {
            if isReady { connection.ping() }
            if let reason = connection.loss ?? failure(at: now) { lose(reason) }
        } else if let connect {
            if now >= nextLogin { begin(connect) } else { next = min(next, nextLogin) }
        }
        sendResets()
        passLateResets(at: now)
        buffers.trim(at: now)
        for unit in units.values { if let due = unit.look(at: now) { next = min(next, due) } }
        return next
    }

    /// Why the session has to end though it lives.
    private func failure(at now: ContinuousClock.Instant) -> String? {
        guard !completesEveryCommand else { return nil }
        let isStuck = resets.contains { $0.sentAt.map { now - $0 >= Self.resetLimit } ?? false }
        return isStuck ? "the target does not respond to a reset" : endings.lazy.compactMap { $0.failure(at: now) }.first
    }

    private func begin(_ connect: () throws -> any TargetConnection) {
        loginBegan = now
        do { connection = try connect() } catch { lose("\(error)") }
    }

    private func lose(_ reason: String) {
        if problem != reason { log("no session to \(target): \(reason)") }
        problem = reason
        nextLogin = now + .seconds(connection == nil || completesEveryCommand ? 1 : 0) + .milliseconds(200)
        endSession()
    }

    private func endSession() {
        hasChanged = true
        isReady = false
        // Before the commands come back: they are for the next session.
        for unit in units.values { unit.hold() }
        serviceWrites.noteSessionLoss()
        let (old, waiting, unended) = (connection, resets, endings)
        connection = nil
        resets = []
        endings = []
        old?.close()
        for reset in waiting where !reset.isSent { reset.done(false) }
        for ending in unended { ending.command.end(nil) }
    }

    // MARK: Further threads

    /// Creates a link through which another thread uses the session of this link to a backend disk. It never opens a session itself.
    func makeFollower() throws -> SessionLink {
        let follower = SessionLink(to: target, clock: clock, connect: nil)
        try follower.follow(self)
        for unit in units.values { follower.unit(unit.disk).copyGate(of: unit) }
        return follower
    }

    /// Switches to the current session of the leader. Its disks are held until the next admission.
    func follow(_ leader: SessionLink) throws {
        guard session != leader.session else { return }
        // The leader ends a session only after the commands of all threads have completed.
        connection?.exchange(Int16(POLLIN))
        endSession()
        guard leader.isReady, let shared = leader.connection as? BackendConnection else { return }
        (connection, isReady, lastSession) = (try BackendConnection(sharing: shared), true, leader.lastSession)
    }

    // MARK: Commands

    func send(
        _ command: SessionCommand, _ block: [UInt8], on lun: LogicalUnitNumber, _ memory: UnsafeMutableRawBufferPointer?,
        _ direction: SessionCommand.DataDirection
    ) -> Bool {
        guard isReady, let connection else { return false }
        return connection.send(command, block, on: lun, memory: memory, direction)
    }

    /// Has the target end a command that it does not answer.
    ///
    /// The command is told in any case: what the target answers after all, or nil once nothing of it can land any more. When the target says neither
    /// within the limit, the session ends, and with it the command.
    func end(_ command: SessionCommand, within limit: Duration) {
        // Without a session its end tells the command.
        if isReady { endings.append(CommandEnding(of: command, until: now + limit)) }
    }

    private func endCommands() {
        guard isReady, let connection, connection.loss == nil else { return }
        for ending in endings where connection.isDrained { ending.goOn(over: connection) }
        endings.removeAll { $0.command.isOver }
    }

    /// Whether a reset of the logical unit is waiting or unanswered.
    func isResetting(_ lun: LogicalUnitNumber) -> Bool { resets.contains { $0.lun == lun } }

    /// Whether commands must wait for a reset. A command that overtook it could be ended by it, or be overwritten by an older write.
    func holdsCommands(for lun: LogicalUnitNumber) -> Bool {
        guard let first = resets.first(where: { $0.lun == lun }) else { return false }
        return !first.isPassed || resets.contains { $0.lun == lun && !$0.isForFence }
    }

    /// A target can delay the reset of a fence until the connection of the dead node times out. This node must keep its access meanwhile.
    private func passLateResets(at now: ContinuousClock.Instant) {
        // A backend disk executes no command while it waits for a reset.
        guard !completesEveryCommand else { return }
        for (place, reset) in resets.enumerated() where reset.isForFence && !reset.isPassed {
            guard let sentAt = reset.sentAt, now - sentAt >= Self.fenceHoldLimit else { continue }
            resets[place].isPassed = true
            log("\(reset.lun): the reset for a fence is late, resuming I/O")
        }
    }

    /// LOGICAL UNIT RESET, after everything that was sent before.
    ///
    /// - Parameters:
    ///   - isForFence: The reset only has to end the commands of another node, so commands wait at most ``fenceHoldLimit`` for it.
    ///   - done: Told whether the target has answered, so that nothing sent before can land any more.
    func reset(_ lun: LogicalUnitNumber, isForFence: Bool = false, done: @escaping (Bool) -> Void) {
        guard isReady else { return done(false) }
        resets.append(Reset(lun: lun, isForFence: isForFence, done: done))
        sendResets()
    }

    private func sendResets() {
        guard isReady, let connection, connection.loss == nil, connection.isDrained else { return }
        for place in resets.indices where !resets[place].isSent {
            let reset = resets[place]
            // One after the other at each disk.
            guard !resets.contains(where: { $0.isSent && $0.lun == reset.lun }) else { continue }
            let sentAt = now
            resets[place].sentAt = sentAt
            let done = { [unowned self] (response: TaskManagementResponse?) in
                let wasPassed = resets.contains { $0.isPassed && $0.lun == reset.lun }
                resets.removeAll { $0.isSent && $0.lun == reset.lun }
                let disks = units.values.filter { $0.lun == reset.lun }
                // The reset may have ended the commands that passed it, as the reset of another node does.
                if wasPassed { noteReset(of: reset.lun) }
                if response == .complete {
                    for unit in disks { unit.noteOwnReset(sentAt: sentAt) }
                    serviceWrites.noteReset(of: reset.lun)
                }
                reset.done(response == .complete)
                if !holdsCommands(for: reset.lun) { for unit in disks { unit.goOn() } }
            }
            if !connection.resetLogicalUnit(reset.lun, done: done) { done(nil) }
        }
    }

    /// An answer told that a logical unit was reset by somebody else.
    func noteReset(of lun: LogicalUnitNumber) { for unit in units.values where unit.lun == lun { unit.noteReset() } }

    /// Clients have gone: see ``DiskUnit/dropAbandoned()``.
    func dropAbandoned() { for unit in units.values { unit.dropAbandoned() } }
}

/// A line of the log: the time and a sentence.
func log(_ sentence: String) {
    FileHandle.standardError.write(Data("\(Date().formatted(.iso8601.time(includingFractionalSeconds: true))) \(sentence)\n".utf8))
}
