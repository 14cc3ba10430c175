import SCSI

/// The writes of the node service that may still reach the disk. They outlive their timeout, their connection and their session.
final class ServiceWrites {
    private struct Write {
        let command: SessionCommand
        let lun: LogicalUnitNumber
        let blocks: Range<UInt64>
        var isAborting = false
    }

    private var pending: [ObjectIdentifier: Write] = [:]
    /// The blocks of writes whose session was lost. Not every target ends them with the session.
    private var lost: [LogicalUnitNumber: Set<Range<UInt64>>] = [:]

    /// Records a command that was sent, if it writes blocks.
    func begin(_ command: SessionCommand, _ descriptor: [UInt8], on lun: LogicalUnitNumber) {
        guard !command.isOver, descriptor.count == 16, let kind = BlockCommand(rawValue: descriptor[0]),
            kind == .write || kind == .writeSame
        else { return }
        func number(_ bytes: Range<Int>) -> UInt64 { descriptor[bytes].reduce(0) { $0 << 8 | UInt64($1) } }
        let start = number(2..<10)
        pending[ObjectIdentifier(command)] = Write(command: command, lun: lun, blocks: start..<start + min(number(10..<14), .max - start))
    }

    /// Call it when the target has completed or aborted the command.
    func end(_ command: SessionCommand) { pending[ObjectIdentifier(command)] = nil }

    /// Call it before the commands of a lost session end.
    func noteSessionLoss() {
        for write in pending.values { lost[write.lun, default: []].insert(write.blocks) }
        pending = [:]
    }

    /// A reset has ended the commands of all earlier sessions.
    func noteReset(of lun: LogicalUnitNumber) { lost[lun] = nil }

    /// Starts to abort the writes to some blocks.
    ///
    /// - Returns: Whether none of them remains.
    func abort(_ blocks: Range<UInt64>, on lun: LogicalUnitNumber, through link: SessionLink) -> Bool {
        if lost[lun]?.contains(where: { $0.overlaps(blocks) }) == true {
            guard !link.isResetting(lun) else { return false }
            link.reset(lun) { [self, unowned link] isDone in
                guard !isDone, link.session != 0 else { return }
                // The login has ended the earlier session with its commands, if the target follows RFC 7143 section 6.3.5.
                log("\(lun): the target rejected a reset after the session was lost")
                lost[lun] = nil
            }
            return false
        }
        let writes = pending.filter { $0.value.lun == lun && $0.value.blocks.overlaps(blocks) }
        for (key, write) in writes where !write.isAborting {
            pending[key]?.isAborting = true
            link.end(write.command, within: SessionLink.resetLimit)
        }
        return writes.isEmpty
    }
}
