import Foundation
import SCSI

@testable import DataPathServer

/// A target in memory, with one logical unit. It does with each command what a test says, and time passes only when the test lets it.
///
/// Like tgt it does not end commands because their session does; only ABORT TASK and a reset end them.
final class MemoryTarget {
    static let blockByteCount = 512
    /// Since the test began.
    private(set) var now = Duration.zero
    private let begin = ContinuousClock.now
    var instant: ContinuousClock.Instant { begin + now }

    private(set) var medium = [UInt8](repeating: 0, count: 4 << 20)
    /// Every command that came, in order.
    private(set) var commands: [Command] = []
    private(set) var resetCount = 0
    private(set) var abortCount = 0

    /// What becomes of a command.
    struct Fate {
        /// When it has its effect; nil for never.
        var lands: Duration? = .zero
        /// When it is answered, once for each; none with an empty list.
        var answers: [Duration] = [.zero]
        var status = SCSIStatus.good
        var sense: SCSISense?
        var missingByteCount = 0

        static func after(_ time: Duration) -> Fate { Fate(lands: time, answers: [time]) }
        static let never = Fate(lands: nil, answers: [])
        static func refused(_ status: SCSIStatus, _ sense: SCSISense? = nil) -> Fate { Fate(lands: nil, status: status, sense: sense) }
    }
    /// Asked when a command comes.
    var fate: (Command) -> Fate = { _ in Fate() }

    enum AbortManner {
        case ends(after: Duration)
        /// As tgt: it waits until the command has been answered.
        case waits
        case refuses, silent
    }
    var abortManner = AbortManner.ends(after: .zero)
    /// Called when a write changes the medium, with the number that its data begins with.
    var onLanding: (UInt64) -> Void = { _ in }

    /// The keys of registered nodes.
    var keys: Set<UInt64> = []
    var isReachable = true

    final class Command {
        let block: [UInt8]
        let data: [UInt8]
        let at: Duration
        fileprivate(set) var isUnderWay = true
        /// It was not begun, because its answer had to tell of a reset.
        fileprivate(set) var isTold = false
        fileprivate weak var session: SessionCommand?
        var code: UInt8 { block[0] }
        var isWrite: Bool { code == 0x8a }
        var start: UInt64 { block[2..<10].reduce(0) { $0 << 8 | UInt64($1) } }
        /// What the data of a write begins with.
        var number: UInt64 { data.prefix(8).reduce(0) { $0 << 8 | UInt64($1) } }

        init(_ block: [UInt8], _ data: [UInt8], at: Duration, _ session: SessionCommand) {
            self.block = block
            self.data = data
            self.at = at
            self.session = session
        }
    }

    // MARK: Time

    private var events: [(at: Duration, order: Int, action: () -> Void)] = []
    private var eventCount = 0

    private func after(_ time: Duration, _ action: @escaping () -> Void) {
        eventCount += 1
        events.append((now + time, eventCount, action))
    }

    /// Lets time pass up to a point, event by event.
    func advance(to end: Duration) {
        while let next = events.filter({ $0.at <= end }).min(by: { ($0.at, $0.order) < ($1.at, $1.order) }) {
            events.removeAll { $0.order == next.order }
            now = max(now, next.at)
            next.action()
        }
        now = end
    }

    // MARK: Commands

    fileprivate func take(
        _ session: SessionCommand, _ block: [UInt8], _ memory: UnsafeMutableRawBufferPointer?, _ isWrite: Bool,
        _ connection: MemoryConnection
    ) {
        let command = Command(block, isWrite ? memory.map { [UInt8]($0) } ?? [] : [], at: now, session)
        commands.append(command)
        var fate = fate(command)
        if let attention = connection.attentions.first {
            connection.attentions.removeFirst()
            command.isTold = true
            fate = .refused(.checkCondition, attention)
        } else if command.isWrite, !connection.isRegistered {
            fate = .refused(.reservationConflict)
        }
        if let time = fate.lands {
            after(time) { [self] in
                guard command.isUnderWay else { return }
                carryOut(command, memory)
                if fate.answers.isEmpty { command.isUnderWay = false }
            }
        }
        for time in fate.answers {
            after(time) { [self] in
                // A second answer to the same command is sent all the same.
                guard command.isUnderWay || fate.answers.count > 1 else { return }
                command.isUnderWay = false
                connection.answer(session, .init(status: fate.status, sense: fate.sense, missingByteCount: fate.missingByteCount))
                for waiting in waitingAborts where waiting.command === command { waiting.done() }
                waitingAborts.removeAll { $0.command === command }
            }
        }
    }
    private var waitingAborts: [(command: Command, done: () -> Void)] = []

    private func carryOut(_ command: Command, _ memory: UnsafeMutableRawBufferPointer?) {
        let start = Int(command.start) * Self.blockByteCount
        switch command.code {
        case 0x88: if let memory { medium[start..<start + memory.count].withUnsafeBytes { memory.copyMemory(from: $0) } }
        case 0x8a:
            medium.replaceSubrange(start..<start + command.data.count, with: command.data)
            onLanding(command.number)
        case 0x5e:
            let list = keys.sorted().flatMap { key in (0..<8).map { UInt8(truncatingIfNeeded: key >> (56 - 8 * UInt64($0))) } }
            memory?.copyBytes(from: [0, 0, 0, 0, 0, 0, 0, UInt8(list.count)] + list)
        default: break
        }
    }

    /// Those that are under way there: sent, and neither ended nor done.
    var underWay: [Command] { commands.filter(\.isUnderWay) }

    fileprivate func abort(_ session: SessionCommand, done: @escaping (TaskManagementResponse?) -> Void) {
        abortCount += 1
        guard let command = underWay.first(where: { $0.session === session }) else { return after(.zero) { done(.noSuchTask) } }
        switch abortManner {
        case .ends(let time):
            after(time) {
                let response = command.isUnderWay ? TaskManagementResponse.complete : .noSuchTask
                command.isUnderWay = false
                done(response)
            }
        case .waits: waitingAborts.append((command, { done(.noSuchTask) }))
        case .refuses: after(.zero) { done(TaskManagementResponse(rawValue: 5)) }
        case .silent: break
        }
    }

    // MARK: What happens to it

    private(set) var connections: [MemoryConnection] = []

    func connect() -> any TargetConnection {
        let connection = MemoryConnection(self, isRegistered: true)
        if isReachable { connections.append(connection) } else { connection.loss = "nobody answers" }
        return connection
    }

    /// LOGICAL UNIT RESET: commands end without a word, and the next of each session is told.
    func reset() {
        resetCount += 1
        for command in underWay { command.isUnderWay = false }
        for connection in connections { connection.attentions.append(SCSISense(key: .unitAttention, code: 0x2900)) }
    }

    /// Whether resets wait for ``completeResets()``, as they do for the unsent data of a dead node.
    var delaysResets = false
    fileprivate var delayedResets: [() -> Void] = []

    func completeResets() {
        let resets = delayedResets
        (delaysResets, delayedResets) = (false, [])
        for complete in resets { complete() }
    }

    func dropConnections() {
        for connection in connections { connection.loss = "the target closed the connection" }
        connections = []
    }

    /// Another node takes this one's registration away.
    func fence(_ key: UInt64) {
        keys.remove(key)
        for connection in connections { connection.isRegistered = false }
        reset()
    }
}

/// A session with a ``MemoryTarget``.
final class MemoryConnection: TargetConnection {
    private let target: MemoryTarget
    fileprivate(set) var loss: String?
    fileprivate var isRegistered: Bool
    /// What its next commands are told in place of being carried out.
    fileprivate var attentions: [SCSISense] = []
    private var open: [ObjectIdentifier: SessionCommand] = [:]
    private var managed: [(TaskManagementResponse?) -> Void] = []
    private var isClosed = false

    fileprivate init(_ target: MemoryTarget, isRegistered: Bool) {
        self.target = target
        self.isRegistered = isRegistered
    }

    var interest: pollfd { pollfd(fd: -1, events: 0, revents: 0) }
    var isDrained: Bool { true }
    var completesEveryCommand: Bool { false }
    func loginState(after elapsed: Duration) -> LoginState { loss.map(LoginState.failed) ?? .ready }
    func exchange(_ events: Int16) {}
    func ping() {}

    func close() {
        isClosed = true
        loss = loss ?? "it was closed"
        let (commands, functions) = (open.values, managed)
        (open, managed) = ([:], [])
        for command in commands { command.end(nil) }
        for done in functions { done(nil) }
    }

    func send(
        _ command: SessionCommand, _ block: [UInt8], on lun: LogicalUnitNumber, memory: UnsafeMutableRawBufferPointer?,
        _ direction: SessionCommand.DataDirection
    ) -> Bool {
        guard loss == nil else { return false }
        open[ObjectIdentifier(command)] = command
        target.take(command, block, memory, direction == .toDevice, self)
        return true
    }

    fileprivate func answer(_ command: SessionCommand, _ answer: SessionCommand.Answer) {
        // libiscsi takes no notice of an answer to what it does not have.
        guard loss == nil, open.removeValue(forKey: ObjectIdentifier(command)) != nil else { return }
        command.end(answer)
    }

    func resetLogicalUnit(_ lun: LogicalUnitNumber, done: @escaping (TaskManagementResponse?) -> Void) -> Bool {
        guard loss == nil else { return false }
        if target.delaysResets {
            target.delayedResets.append { [target] in
                target.reset()
                done(.complete)
            }
            return true
        }
        target.reset()
        done(.complete)
        return true
    }

    func abort(_ command: SessionCommand, done: @escaping (TaskManagementResponse?) -> Void) -> Bool {
        guard loss == nil else { return false }
        let number = managed.count
        managed.append(done)
        target.abort(command) { [weak self] response in
            guard let self, loss == nil, !isClosed else { return }
            let done = managed[number]
            managed[number] = { _ in }
            done(response)
        }
        return true
    }

    func forget(_ command: SessionCommand) { open[ObjectIdentifier(command)] = nil }
}
