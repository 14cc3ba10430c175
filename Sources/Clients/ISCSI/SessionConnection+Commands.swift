import CISCSI
import SCSI

extension SessionConnection {
    /// Hands a command to libiscsi, which keeps it and its memory until it calls back. On the wire after the next ``exchange(_:)``.
    ///
    /// - Parameters:
    ///   - block: The command descriptor block, 6 to 16 bytes.
    ///   - memory: What is read into or written from; it must stay until the answer.
    /// - Returns: False when libiscsi did not take it; then it does not call back.
    public func send(
        _ command: SessionCommand, _ block: [UInt8], on lun: LogicalUnitNumber, memory: UnsafeMutableRawBufferPointer?,
        _ direction: SessionCommand.DataDirection
    ) -> Bool {
        guard loss == nil else { return false }
        let count = direction == .none ? 0 : memory?.count ?? 0
        let transfer =
            switch direction {
            case _ where count == 0: SCSI_XFER_NONE
            case .none: SCSI_XFER_NONE
            case .fromDevice: SCSI_XFER_READ
            case .toDevice: SCSI_XFER_WRITE
            }
        var block = block
        guard let length = Int32(exactly: count),
            let task = scsi_create_task(Int32(block.count), &block, Int32(transfer.rawValue), length)
        else { return false }
        let bytes = memory?.baseAddress?.assumingMemoryBound(to: UInt8.self)
        if transfer == SCSI_XFER_READ, scsi_task_add_data_in_buffer(task, length, bytes) != 0 {
            scsi_free_scsi_task(task)
            return false
        }
        let box = Unmanaged.passRetained(CommandOnWire(command, self))
        var outgoing = iscsi_data(size: count, data: bytes)
        let result =
            transfer == SCSI_XFER_WRITE
            ? iscsi_scsi_command_async(context, Int32(lun.rawValue), task, commandCallback, &outgoing, box.toOpaque())
            : iscsi_scsi_command_async(context, Int32(lun.rawValue), task, commandCallback, nil, box.toOpaque())
        guard result == 0 else {
            box.release()
            scsi_free_scsi_task(task)
            return false
        }
        command.task = OpaquePointer(task)
        let sent = ISCSILibrary.rest(of: task)
        command.taskName = (lun, sent.pointee.itt, sent.pointee.cmdsn)
        return true
    }

    // MARK: Task management

    // Only while ``isDrained``: libiscsi puts these in front of what is queued, and a write that they overtake would land after them.

    /// LOGICAL UNIT RESET. The target answers none of the commands that it ends.
    ///
    /// - Parameter done: Told what the target answers; nil when the session ended before.
    /// - Returns: False when libiscsi did not take it; then it does not call back.
    public func resetLogicalUnit(_ lun: LogicalUnitNumber, done: @escaping (TaskManagementResponse?) -> Void) -> Bool {
        // Not iscsi_task_mgmt_lun_reset_async: that cancels the requests of every logical unit before it asks the target.
        manage(ISCSI_TM_LUN_RESET, lun, tag: .max, number: 0, done)
    }

    /// ABORT TASK for a command that was sent. What the target answers to the command itself, it has said before it answers this.
    public func abort(_ command: SessionCommand, done: @escaping (TaskManagementResponse?) -> Void) -> Bool {
        guard let name = command.taskName else { return false }
        return manage(ISCSI_TM_ABORT_TASK, name.lun, tag: name.tag, number: name.number, done)
    }

    private func manage(
        _ function: iscsi_task_mgmt_funcs, _ lun: LogicalUnitNumber, tag: UInt32, number: UInt32,
        _ done: @escaping (TaskManagementResponse?) -> Void
    ) -> Bool {
        guard loss == nil else { return false }
        let box = Unmanaged.passRetained(ManagementOnWire(done, self))
        let result = iscsi_task_mgmt_async(context, Int32(lun.rawValue), function, tag, number, managementCallback, box.toOpaque())
        if result != 0 { box.release() }
        return result == 0
    }

    /// Takes a command and its memory back from libiscsi, which calls back no more for it. The target gets no data for it from now on, even when it
    /// asks. Only while ``isDrained``.
    public func forget(_ command: SessionCommand) {
        guard let task = command.task else { return }
        command.isForgotten = true
        iscsi_scsi_cancel_task(context, UnsafeMutablePointer<scsi_task>(task))
    }
}

private final class CommandOnWire {
    let command: SessionCommand
    /// libiscsi calls back while it is there, or while it ends.
    unowned let connection: SessionConnection
    init(_ command: SessionCommand, _ connection: SessionConnection) {
        self.command = command
        self.connection = connection
    }
}

private final class ManagementOnWire {
    let done: (TaskManagementResponse?) -> Void
    unowned let connection: SessionConnection
    init(_ done: @escaping (TaskManagementResponse?) -> Void, _ connection: SessionConnection) {
        self.done = done
        self.connection = connection
    }
}

private func commandCallback(_: OpaquePointer?, status: Int32, data: UnsafeMutableRawPointer?, box: UnsafeMutableRawPointer?) {
    guard let box else { return }
    let sent = Unmanaged<CommandOnWire>.fromOpaque(box).takeRetainedValue()
    sent.command.task = nil
    let task = data?.assumingMemoryBound(to: scsi_task.self)
    defer { if let task { scsi_free_scsi_task(task) } }
    guard !sent.command.isForgotten else { return }
    guard let task, let code = UInt8(exactly: status) else {
        return sent.connection.noticed(status: status) { sent.command.end(nil) }
    }
    sent.connection.heard()
    let missing = task.pointee.residual_status == SCSI_RESIDUAL_UNDERFLOW ? Int(clamping: task.pointee.residual) : 0
    let answered = SCSIStatus(code: code)
    sent.command.end(
        .init(status: answered, sense: answered == .checkCondition ? sense(of: task) : nil, missingByteCount: missing))
}

private func managementCallback(_: OpaquePointer?, status: Int32, data: UnsafeMutableRawPointer?, box: UnsafeMutableRawPointer?) {
    guard let box else { return }
    let sent = Unmanaged<ManagementOnWire>.fromOpaque(box).takeRetainedValue()
    guard status == SCSI_STATUS_GOOD.rawValue, let response = data?.loadUnaligned(as: UInt32.self) else {
        return sent.connection.noticed(status: status) { sent.done(nil) }
    }
    sent.connection.heard()
    sent.done(TaskManagementResponse(rawValue: response))
}

/// RFC 7143 section 11.4.7.2: two bytes of length, then the sense data.
private func sense(of task: UnsafeMutablePointer<scsi_task>) -> SCSISense? {
    let answer = ISCSILibrary.rest(of: task).pointee.datain
    guard let data = answer.data, answer.size > 2 else { return nil }
    return try? SCSISense(parsing: [UInt8](UnsafeBufferPointer(start: data + 2, count: Int(answer.size) - 2)))
}
