import DataPath
import Foundation
import SCSI

/// The node service: its own commands go through the same session as the machines'.
final class ControlConnection {
    let socket: LocalSocket
    private let loops: LoopGroup
    private var link: SessionLink { loops.main.link }
    private var received: [UInt8] = []
    private let input = DiskMemory(byteCount: 256 << 10)
    private var pending: [UInt64: (end: ContinuousClock.Instant, isSent: Bool)] = [:]
    /// For a disk that is being reset.
    private var waiting: [(number: UInt64, request: DataPathRequest, data: [UInt8])] = []

    init(_ socket: LocalSocket, _ loops: LoopGroup) { (self.socket, self.loops) = (socket, loops) }

    func tell(_ status: DataPathStatus) { reply(0, .status(status)) }

    func serve(_ events: Int16) {
        if events & Int16(POLLOUT) != 0 { socket.flush() }
        guard events & Int16(POLLIN | POLLHUP | POLLERR) != 0 else { return }
        while !socket.hasEnded {
            let count = socket.read(into: input.bytes)
            received += input.bytes[..<count]
            if count < input.bytes.count { break }
        }
        do {
            while let frame = try DataPathFrame.next(from: &received) {
                take(frame.number, try frame.decoded(as: DataPathRequest.self), frame.data)
            }
        } catch {
            log("the node service sent an invalid message: \(error)")
            socket.end()
        }
    }

    /// - Returns: When the next limit passes.
    func look(at now: ContinuousClock.Instant) -> ContinuousClock.Instant? {
        for (number, entry) in pending where entry.end <= now {
            fail(number, .deadline, isSent: entry.isSent, "the request timed out")
        }
        let ready = waiting
        waiting = []
        for entry in ready where pending[entry.number] != nil { carryOut(entry.number, entry.request, entry.data) }
        return pending.values.map(\.end).min()
    }

    private func take(_ number: UInt64, _ request: DataPathRequest, _ data: [UInt8]) {
        switch request {
        case .admit(let session, let units):
            guard session == link.session else { return reply(number, .failure(cause: .sessionLost, isSent: false, reason: lost)) }
            loops.withEach { loop in
                loop.removeRevokedMachines()
                for facts in units { loop.link.unit(facts.disk).admit(facts) }
            }
            link.noteChange()
            reply(number, .done)
        case .hold(let session, let disks):
            guard session == link.session else { return reply(number, .failure(cause: .sessionLost, isSent: false, reason: lost)) }
            loops.withEach { loop in
                for disk in disks { loop.link.units[disk]?.hold() }
                loop.removeRevokedMachines()
            }
            link.noteChange()
            reply(number, .done)
        case .quiesce(let session, let extents):
            guard session == link.session else { return reply(number, .failure(cause: .sessionLost, isSent: false, reason: lost)) }
            let busy = loops.withEach { loop in extents.filter { !loop.quiesce($0) } }.joined()
            reply(number, busy.isEmpty ? .done : .failure(cause: .refused, isSent: true, reason: "the extents are still in use"))
        case .execute(_, _, _, _, _, _, let milliseconds), .reset(_, _, let milliseconds, _):
            pending[number] = (link.now + .milliseconds(milliseconds), false)
            carryOut(number, request, data)
        }
    }
    private var lost: String { link.problem ?? "the data path (apus-diskd) started a new session" }

    private func carryOut(_ number: UInt64, _ request: DataPathRequest, _ data: [UInt8]) {
        switch request {
        case .admit, .hold, .quiesce: return
        case .execute(let session, _, let block, let lunAddress, let writes, let readByteCount, _):
            guard session == link.session else { return fail(number, .sessionLost, isSent: false, lost) }
            guard let lun = LogicalUnitNumber(address: lunAddress) else {
                return fail(number, .refused, isSent: false, "there is no such logical unit")
            }
            guard !link.holdsCommands(for: lun) else { return waiting.append((number, request, data)) }
            let memory = DiskMemory(byteCount: writes ? data.count : readByteCount)
            if writes { memory.bytes.copyBytes(from: data) } else { memory.bytes.initializeMemory(as: UInt8.self, repeating: 0) }
            let isRead = !writes && readByteCount > 0
            let command = ControlCommand(memory) { [weak self, link] command, answer in
                link.serviceWrites.end(command)
                // Told only once, and here to whoever did not ask for the machines.
                if answer?.sense?.isReset == true { link.noteReset(of: lun) }
                self?.answered(number, answer, isRead ? memory : nil, readByteCount)
            }
            pending[number]?.isSent = link.send(
                command, block, on: lun, writes || isRead ? memory.bytes : nil, writes ? .toDevice : isRead ? .fromDevice : .none)
            if pending[number]?.isSent == false { return fail(number, .sessionLost, isSent: false, lost) }
            link.serviceWrites.begin(command, block, on: lun)
        case .reset(let session, let lunAddress, _, let isForFence):
            guard session == link.session, let lun = LogicalUnitNumber(address: lunAddress) else {
                return fail(number, .sessionLost, isSent: false, lost)
            }
            pending[number]?.isSent = true
            link.reset(lun, isForFence: isForFence == true) { [weak self] isDone in
                guard let self, pending.removeValue(forKey: number) != nil else { return }
                reply(number, isDone ? .done : .failure(cause: .refused, isSent: true, reason: "the target did not perform the reset"))
            }
        }
    }

    private final class ControlCommand: SessionCommand {
        private let memory: DiskMemory
        private let done: (SessionCommand, Answer?) -> Void
        init(_ memory: DiskMemory, done: @escaping (SessionCommand, Answer?) -> Void) {
            self.memory = memory
            self.done = done
        }
        override func answered(_ answer: Answer?) { done(self, answer) }
    }

    private func answered(_ number: UInt64, _ answer: SessionCommand.Answer?, _ memory: DiskMemory?, _ byteCount: Int) {
        guard pending.removeValue(forKey: number) != nil else { return }
        guard let answer else { return reply(number, .failure(cause: .sessionLost, isSent: true, reason: lost)) }
        let isData = answer.status != .checkCondition
        let data = memory.map { [UInt8](UnsafeRawBufferPointer(rebasing: $0.bytes[..<max(0, byteCount - answer.missingByteCount)])) } ?? []
        reply(
            number,
            .answer(
                status: answer.status.code, senseKey: answer.sense?.key.rawValue, senseCode: answer.sense?.code ?? 0,
                isDeferred: answer.sense?.isDeferred ?? false), isData ? data : [])
    }

    private func fail(_ number: UInt64, _ cause: DataPathReply.Cause, isSent: Bool, _ reason: String) {
        pending[number] = nil
        reply(number, .failure(cause: cause, isSent: isSent, reason: reason))
    }

    private func reply(_ number: UInt64, _ reply: DataPathReply, _ data: [UInt8] = []) {
        do { socket.write(try DataPathFrame.bytes(number, reply, data: data)) } catch {
            log("a response cannot be encoded: \(error)")
            socket.end()
        }
    }
}
