public import SCSI

/// The registration of a host at a disk, which has to be repeated through each path that appears later.
public struct PathRegistration: Hashable, Sendable {
    /// The host's reservation key.
    public var key: ReservationKey
    /// Whether the array accepted it with APTPL.
    public var isPersistent: Bool

    /// Registers through one more path without undoing a fence.
    ///
    /// Paths are added one at a time, because some arrays keep one registration for several paths of an initiator.
    ///
    /// - Parameters:
    ///   - path: Sends commands through the new path.
    ///   - lun: The disk.
    ///   - host: Sends commands through all paths.
    /// - Returns: False if the host is fenced. The path is not registered then.
    public func extend(
        to path: any SCSITransport, of lun: LogicalUnitNumber, host: any SCSITransport
    ) async throws(ReservationError) -> Bool {
        let new = PersistentReservations(lun, of: path, disk: path.name, survivePowerLoss: isPersistent)
        let all = PersistentReservations(lun, of: host, disk: "\(lun)", survivePowerLoss: isPersistent)
        var deadline: ContinuousClock.Instant { .now + DiskPatience.change }
        do throws(ReservationError) {
            // This changes nothing, and succeeds if the path already has the key.
            try await new.register(key, replacing: key, until: deadline)
            return true
        } catch {
            guard case .conflict = error else { throw error }
        }
        guard try await all.keys(until: deadline).keys.contains(key) else { return false }
        try await new.registerIgnoringExisting(key, until: deadline)
        // A fence between the last two commands leaves only the new entry. The other paths would report it as a unit attention.
        if try await new.keys(until: deadline).keys.count(where: { $0 == key }) > 1 { return true }
        try await new.unregister(key, until: deadline)
        return false
    }
}

extension PathRegistration {
    /// Reads the parameter list of REGISTER or REGISTER AND IGNORE EXISTING KEY (SPC-4 6.16.3); nil for other commands.
    init?(_ command: SCSICommand) {
        let block = command.descriptorBlock
        guard block[0] == Operation.reserveOut, [0, 6].contains(block[1]), case .toDevice(let list) = command.transfer, list.count > 20
        else { return nil }
        self.init(key: ReservationKey(rawValue: list[8..<16].reduce(0) { $0 << 8 | UInt64($1) }), isPersistent: list[20] & 1 != 0)
    }
}
