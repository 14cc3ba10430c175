/// Why ``SCSITransport/execute(_:on:of:until:isRepeatable:longestPause:)`` failed.
public enum SCSICommandFailure: Error {
    /// Includes a reset by this node that ended a command which is not repeatable.
    case transport(SCSITransportError)
    /// The deadline has passed. `last` describes the last response.
    case notReady(last: String)
    case conflict
    case preempted
    /// The disk aborted a command that is not repeatable. It may have taken effect.
    case aborted(SCSIReply)
    case refused(SCSIReply)
}

extension SCSITransport {
    /// Runs a command, and repeats it after a unit attention and while the disk is busy or becoming ready.
    ///
    /// - Parameters:
    ///   - disk: The name of the disk in messages.
    ///   - isRepeatable: Whether the command is also repeated after an abort or a reset, when its outcome is unknown.
    ///   - longestPause: The limit of the pause, which starts at 2 ms and doubles.
    public func execute(
        _ command: SCSICommand, on lun: LogicalUnitNumber, of disk: String, until deadline: ContinuousClock.Instant, isRepeatable: Bool,
        longestPause: Duration
    ) async throws(SCSICommandFailure) -> SCSIReply {
        var last = "none"
        var pause = Duration.milliseconds(2)
        while true {
            let left = deadline - .now
            guard left > .zero else { throw .notReady(last: last) }
            let reply: SCSIReply
            do throws(SCSITransportError) { reply = try await execute(command, on: lun, within: left) } catch {
                // The transport's own reset, which was meant for another command, also ended this one.
                guard error.cause == .reset, isRepeatable else { throw .transport(error) }
                last = "reset"
                continue
            }
            last = reply.sense?.description ?? reply.status.description
            switch reply.status {
            case .good, .conditionMet: return reply
            case .reservationConflict: throw .conflict
            case .busy, .taskSetFull: break
            case .taskAborted: guard isRepeatable else { throw .aborted(reply) }
            case .checkCondition:
                guard let sense = reply.sense, !sense.isDeferred else { throw .refused(reply) }
                if sense.isReservationPreempted { throw .preempted }
                switch sense.key {
                case .recoveredError: return reply
                case .unitAttention: continue
                // The disk is becoming ready, or its asymmetric access state is changing.
                case .notReady where sense.code == 0x0401 || sense.code == 0x040a: break
                case .abortedCommand: guard isRepeatable else { throw .aborted(reply) }
                default: throw .refused(reply)
                }
            default: throw .refused(reply)
            }
            do { try await Task.sleep(for: min(pause, left)) } catch {
                let text = "\(command.name) on \(disk) was canceled while the disk was busy."
                throw .transport(SCSITransportError(cause: .cancelled, outcome: .notSent, description: text))
            }
            pause = min(pause * 2, longestPause)
        }
    }
}
