import Foundation
import ISCSI
import SCSI

/// One session to a SCSI target, as ``SessionLink`` uses it: an iSCSI login, or a client of a backend disk.
protocol TargetConnection: AnyObject {
    var interest: pollfd { get }
    var loss: String? { get }
    var isDrained: Bool { get }
    /// Whether the target never loses a command. A timeout then has no purpose, and a stall does not end the session.
    var completesEveryCommand: Bool { get }
    func loginState(after elapsed: Duration) -> LoginState
    func exchange(_ events: Int16)
    func ping()
    func close()

    func send(
        _ command: SessionCommand, _ block: [UInt8], on lun: LogicalUnitNumber, memory: UnsafeMutableRawBufferPointer?,
        _ direction: SessionCommand.DataDirection
    ) -> Bool
    func resetLogicalUnit(_ lun: LogicalUnitNumber, done: @escaping (TaskManagementResponse?) -> Void) -> Bool
    func abort(_ command: SessionCommand, done: @escaping (TaskManagementResponse?) -> Void) -> Bool
    func forget(_ command: SessionCommand)
}

enum LoginState {
    case pending, ready
    case failed(String)
}

extension SessionConnection: TargetConnection {
    var completesEveryCommand: Bool { false }

    func loginState(after elapsed: Duration) -> LoginState {
        switch loginOutcome() {
        case .success: return .ready
        case .failure(let error): return .failed(error.description)
        case nil:
            // Without a connection a new attempt is quicker; a target that is there may be busy.
            let limit = isHostThere ? SessionLink.answerLimit : .seconds(5)
            return elapsed >= limit ? .failed("\(ISCSIError.noAnswer(target, after: limit))") : .pending
        }
    }
}
