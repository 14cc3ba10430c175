import EmulatedDisks
import Foundation
import SCSI

/// A session to a backend disk. It passes completions from the backend's threads to the thread of the data path.
///
/// A backend cannot abort a command. The connection therefore retains each command, and with it its memory, until the backend completes it.
final class BackendConnection: TargetConnection {
    private enum Event {
        case opened(EmulatedDisk)
        case failed(String)
        case command(ObjectIdentifier, EmulatedDisk.Completion)
        case reset(Int, EmulatedDisk.Completion)
    }
    private struct Pending {
        let command: SessionCommand
        var aborts: [(TaskManagementResponse?) -> Void] = []
    }

    private let events: CompletionQueue<Event>
    /// False if another connection has opened the disk, and ends its session.
    private let ownsDisk: Bool
    private var disk: EmulatedDisk?
    private var queue: AIOQueue?
    private var login = LoginState.pending
    private var commands: [ObjectIdentifier: Pending] = [:]
    private var resets: [Int: (TaskManagementResponse?) -> Void] = [:]
    private var resetCount = 0
    private var logged: (problem: String, time: ContinuousClock.Instant)?

    /// Starts to open the backend on a separate thread.
    init(connect: @escaping @Sendable () throws -> any BlockBackend) throws {
        (events, ownsDisk) = (try CompletionQueue(), true)
        Thread.detachNewThread { [events] in
            do { events.post(.opened(EmulatedDisk(try connect()))) } catch { events.post(.failed("\(error)")) }
        }
    }

    /// Sends the commands of another thread through the open disk of a connection.
    init(sharing owner: BackendConnection) throws {
        (events, ownsDisk, disk, login) = (try CompletionQueue(), false, owner.disk, owner.login)
        queue = disk?.makeQueue(signaling: events.descriptor)
    }

    /// An eventfd is always writable, so POLLOUT requests an immediate ``exchange(_:)``.
    var interest: pollfd { pollfd(fd: events.descriptor, events: Int16(POLLIN | (queue?.needsSubmit == true ? POLLOUT : 0)), revents: 0) }
    /// Reported only after the last completion of all threads, so that no write of this session can overtake one of the next.
    var loss: String? { ownsDisk && commands.isEmpty && resets.isEmpty ? disk?.finalLoss : nil }
    var isDrained: Bool { true }
    var completesEveryCommand: Bool { true }
    func loginState(after elapsed: Duration) -> LoginState { login }
    func ping() {}

    func close() {
        precondition(commands.isEmpty, "the backend still uses the memory of \(commands.count) commands")
        if ownsDisk { disk?.close() }
    }

    func exchange(_ ready: Int16) {
        // Completions can start further commands.
        defer { queue?.submit() }
        for event in events.drain(isReadable: ready & Int16(POLLIN) != 0, collect: { queue?.collect() }) {
            switch event {
            case .opened(let opened): (disk, queue, login) = (opened, opened.makeQueue(signaling: events.descriptor), .ready)
            case .failed(let reason): login = .failed(reason)
            case .command(let key, let completion):
                guard let pending = commands.removeValue(forKey: key) else { continue }
                report(completion.problem)
                // A command that failed with its session is sent again in the next one.
                pending.command.end(completion.problem != nil && disk?.loss != nil ? nil : completion.answer)
                for done in pending.aborts { done(.noSuchTask) }
            case .reset(let number, let completion):
                report(completion.problem)
                resets.removeValue(forKey: number)?(completion.answer.status == .good ? .complete : nil)
            }
        }
    }

    /// Logs a repeated problem once a minute.
    private func report(_ problem: String?) {
        guard let problem else { return }
        if let logged, logged.problem == problem, .now - logged.time < .seconds(60) { return }
        logged = (problem, .now)
        log(problem)
    }

    func send(
        _ command: SessionCommand, _ block: [UInt8], on lun: LogicalUnitNumber, memory: UnsafeMutableRawBufferPointer?,
        _ direction: SessionCommand.DataDirection
    ) -> Bool {
        let key = ObjectIdentifier(command)
        let isSent = disk?.execute(block, on: lun, memory: memory, queue: queue) { [events] in events.post(.command(key, $0)) } ?? false
        if isSent { commands[key] = Pending(command: command) }
        return isSent
    }

    func resetLogicalUnit(_ lun: LogicalUnitNumber, done: @escaping (TaskManagementResponse?) -> Void) -> Bool {
        resetCount += 1
        let completion: @Sendable (EmulatedDisk.Completion) -> Void = { [events, resetCount] in events.post(.reset(resetCount, $0)) }
        resets[resetCount] = done
        // A failure also goes through the queue: the caller is iterating over its resets, which `done` changes.
        if disk?.reset(lun, completion: completion) != true { completion(.aborted) }
        return true
    }

    /// Waits for the command.
    func abort(_ command: SessionCommand, done: @escaping (TaskManagementResponse?) -> Void) -> Bool {
        commands[ObjectIdentifier(command)]?.aborts.append(done) != nil
    }

    /// An abort returns only after its command, so there is nothing to release.
    func forget(_ command: SessionCommand) {}
}
