import Executors
import SCSI

/// An in-process session to a backend disk. It has its own client, and is therefore a separate nexus.
public final class EmulatedSession: SCSITransport {
    public let name: String
    private let disk: EmulatedDisk
    private let connect: @Sendable () throws -> any BlockBackend

    private init(name: String, connect: @escaping @Sendable () throws -> any BlockBackend) throws {
        self.name = name
        self.connect = connect
        disk = EmulatedDisk(try connect())
    }

    /// Opens a session. `connect` runs on a separate thread, and may block.
    public static func open(
        name: String, within limit: Duration = .seconds(20), connect: @escaping @Sendable () throws -> any BlockBackend
    ) async throws -> EmulatedSession {
        try await runBlocking(on: name, within: limit) { try EmulatedSession(name: name, connect: connect) }
    }

    /// Closes this session, and opens one with a new client.
    public func reopen(within limit: Duration = .seconds(20)) async throws -> EmulatedSession {
        await close()
        return try await Self.open(name: name, within: limit, connect: connect)
    }

    /// Why the session has ended; nil while it is usable.
    public var loss: String? { disk.loss }

    /// Ends the session, and waits up to five seconds for its pending commands.
    public func close() async {
        let _: Bool? = await firstResult(within: .seconds(5)) { finish in disk.close { finish(true) } }
    }

    /// Ends the session without waiting. Its pending commands can still reach the disk.
    public func drop() async { disk.close() }

    public func execute(
        _ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration
    ) async throws(SCSITransportError) -> SCSIReply {
        let buffer: AlignedBuffer
        switch command.transfer {
        case .none: buffer = AlignedBuffer(zeros: 0)
        case .fromDevice(let byteCount): buffer = AlignedBuffer(zeros: byteCount)
        case .toDevice(let data): buffer = AlignedBuffer(data)
        }
        let answer = try await run(command.name, within: limit) { finish in
            // The completion retains the buffer, because the command can outlive this call.
            disk.execute(command.descriptorBlock, on: lun, memory: buffer.bytes) { result in
                withExtendedLifetime(buffer) { finish(result) }
            }
        }
        var reply = SCSIReply(status: answer.status, sense: answer.sense)
        if case .fromDevice = command.transfer, answer.status == .good { reply.data = buffer.contents.dropLast(answer.missingByteCount) }
        return reply
    }

    public func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) {
        let answer = try await run("LOGICAL UNIT RESET", within: limit) { disk.reset(lun, completion: $0) }
        guard answer.status != .good else { return }
        let reason = answer.sense?.description ?? answer.status.description
        throw SCSITransportError(cause: .refused, outcome: .unknown, description: "LOGICAL UNIT RESET on \(name) failed: \(reason).")
    }

    private func run(
        _ command: String, within limit: Duration, _ start: (@escaping @Sendable (EmulatedDisk.Completion) -> Void) -> Bool
    ) async throws(SCSITransportError) -> SessionCommand.Answer {
        func failure(_ cause: SCSITransportError.Cause, _ outcome: SCSITransportError.Outcome, _ text: String) -> SCSITransportError {
            SCSITransportError(cause: cause, outcome: outcome, description: "\(command) on \(name) \(text)")
        }
        guard !Task.isCancelled else { throw failure(.cancelled, .notSent, "was canceled.") }
        let result: Result<EmulatedDisk.Completion, SCSITransportError>? = await firstResult(within: limit) { finish in
            let isSent = start { finish(.success($0)) }
            if !isSent { finish(.failure(failure(.transportLost, .notSent, "failed: \(loss ?? "the session was lost")."))) }
        }
        guard let completion = try result?.get() else {
            throw Task.isCancelled
                ? failure(.cancelled, .unknown, "was canceled.") : failure(.deadline, .unknown, "timed out after \(limit).")
        }
        if let problem = completion.problem { throw failure(loss == nil ? .refused : .transportLost, .unknown, "failed: \(problem)") }
        return completion.answer
    }
}
