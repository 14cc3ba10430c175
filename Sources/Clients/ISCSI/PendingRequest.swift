import Foundation
import SCSI

/// A request that the session's thread has taken up. Belongs to that thread.
///
/// It outlives its answer: when a limit passes or the caller's task is cancelled the caller goes on, but libiscsi still has the memory, and keeps
/// this object until it has called back.
final class PendingRequest: SessionCommand {
    let request: SessionRequest
    unowned let loop: SessionLoop
    /// Given to libiscsi; what the target does with it can no longer be prevented.
    private(set) var isSent = false
    /// Commands with a lower number reached the wire earlier.
    var order: UInt64 = 0
    private(set) var isOpen = true
    private var memory: UnsafeMutableRawBufferPointer?

    init(_ request: SessionRequest, loop: SessionLoop) {
        self.request = request
        self.loop = loop
    }
    deinit { memory?.deallocate() }

    /// Resumes the caller; later answers are dropped.
    func answer(_ outcome: SessionOutcome) {
        guard isOpen else { return }
        isOpen = false
        request.continuation.resume(returning: outcome)
    }

    func fail(_ cause: SCSITransportError.Cause, _ reason: String) {
        let target = request.lun.description + " of " + loop.mailbox.targetName
        let text =
            isSent
            ? "\(request.name) was sent to \(target), but its outcome is unknown: \(reason)."
            : loop.mailbox.notSent(request, because: reason)
        answer(.failure(SCSITransportError(cause: cause, outcome: isSent ? .unknown : .notSent, description: text)))
    }

    /// A rejected PDU, a status that libiscsi does not know, or the end of the connection.
    private func failWithoutAnswer() {
        let lost = loop.loss
        fail(lost == nil ? .refused : .transportLost, lost ?? loop.lastError)
    }

    /// Hands it to libiscsi. False when libiscsi did not take it.
    func send(over connection: SessionConnection) -> Bool {
        switch request.work {
        case .reset: isSent = connection.resetLogicalUnit(request.lun) { [self] in resetAnswered($0) }
        case .command(let command):
            let direction: DataDirection
            switch command.transfer {
            case .none: direction = .none
            case .fromDevice(let byteCount):
                direction = .fromDevice
                memory = .allocate(byteCount: byteCount, alignment: 16)
                // A target that sends less than it says must not make us hand out what was in this memory before.
                memory?.initializeMemory(as: UInt8.self, repeating: 0)
            case .toDevice(let data):
                direction = .toDevice
                memory = .allocate(byteCount: data.count, alignment: 16)
                memory?.copyBytes(from: data)
            }
            isSent = connection.send(self, command.descriptorBlock, on: request.lun, memory: memory, direction)
        }
        return isSent
    }

    override func answered(_ answer: SessionCommand.Answer?) {
        defer { loop.finished(self) }
        guard let answer else { return failWithoutAnswer() }
        var reply = SCSIReply(status: answer.status, sense: answer.sense)
        if answer.status != .checkCondition, case .command(let command) = request.work, case .fromDevice = command.transfer, let memory {
            reply.data = [UInt8](UnsafeRawBufferPointer(rebasing: memory[..<max(0, memory.count - answer.missingByteCount)]))
        }
        self.answer(.success(reply))
    }

    private func resetAnswered(_ response: TaskManagementResponse?) {
        defer { loop.finished(self) }
        guard let response else { return failWithoutAnswer() }
        guard response == .complete else {
            return fail(.refused, "the target rejected it with response \(response.rawValue) (RFC 7143 section 11.6.1)")
        }
        loop.resetCompleted(self)
        answer(.success(SCSIReply(status: .good)))
    }
}
