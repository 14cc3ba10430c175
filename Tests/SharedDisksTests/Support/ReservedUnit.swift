import SCSI
import Synchronization
import TestSupport

/// A logical unit with reservations in memory, which holds writes back on command.
///
/// It does what Linux's own target does (drivers/target/target_core_tmr.c and target_core_pr.c): a command carries the key of whoever holds the
/// reservation when it begins, and PREEMPT AND ABORT ends those that carry the victim's. So a victim that does not hold it loses nothing. Who may write
/// is noted once for each initiator and port, and forgotten with any registration of theirs.
final class ReservedUnit: Sendable {
    enum Fault: Sendable {
        /// Each is done, and its answer lost.
        case lostPreempts
        /// A path takes commands, and refuses the reset.
        case refusedResets
    }
    fileprivate struct Write {
        var nexus: String
        /// The key of who held the reservation then.
        var holder: UInt64
    }
    fileprivate struct State {
        var model = ReservationModel<String, UInt64>()
        /// Initiators, with their port, that may write; see ``ReservedUnit/Nexus/name``.
        var writers: Set<Substring> = []
        var generation: UInt32 = 0
        var held: [Write] = []
        var landed: [String] = []
        var resets = 0
        var fault: Fault?
    }
    private let state = Mutex(State())

    func inject(_ fault: Fault?) { state.withLock { $0.fault = fault } }
    var resetCount: Int { state.withLock { $0.resets } }
    /// Who has written, in that order.
    var landed: [String] { state.withLock { $0.landed } }
    /// What was held back reaches the medium.
    func goOn() {
        state.withLock { state in
            state.landed += state.held.map(\.nexus)
            state.held = []
        }
    }

    /// Through which a node speaks to it.
    struct Nexus: SCSITransport {
        let unit: ReservedUnit
        /// An initiator with its port; what follows a slash tells its sessions apart.
        let name: String

        /// A write that the unit takes and does not finish.
        ///
        /// - Returns: False when the reservation forbids it.
        func beginWrite() -> Bool {
            unit.state.withLock { state in
                guard state.model.holder ?? name == name || state.writers.contains(State.writer(name)) else { return false }
                state.held.append(Write(nexus: name, holder: state.model.holderKey ?? 0))
                return true
            }
        }

        func execute(
            _ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration
        ) async throws(SCSITransportError) -> SCSIReply {
            try unit.state.withLock { state in
                Result { () throws(SCSITransportError) in try state.answer(command, from: name) }
            }.get()
        }

        func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) {
            let isRefused = unit.state.withLock { state in
                if case .refusedResets? = state.fault { return true }
                state.held = []
                state.resets += 1
                return false
            }
            if isRefused { throw SCSITransportError(cause: .refused, outcome: .unknown, description: "The reset was refused.") }
        }
    }
    func nexus(_ name: String) -> Nexus { Nexus(unit: self, name: name) }
}

extension ReservedUnit.State {
    fileprivate mutating func answer(_ command: SCSICommand, from nexus: String) throws(SCSITransportError) -> SCSIReply {
        let action = command.descriptorBlock[1] & 0x1f
        guard case .toDevice(let list) = command.transfer, command.descriptorBlock[0] == 0x5f else {
            return SCSIReply(status: .good, data: action == 0 ? listOfKeys : reservation)
        }
        let reader = ByteReader(list, subject: "parameters")
        let (own, other) = ((try? reader.integer(at: 0, as: UInt64.self)) ?? 0, (try? reader.integer(at: 8, as: UInt64.self)) ?? 0)
        guard action == 6 || model.key(of: nexus) ?? 0 == own else { return SCSIReply(status: .reservationConflict) }
        switch action {
        case 0, 6:
            if other == 0 { writers.remove(Self.writer(nexus)) } else if model.key(of: nexus) == nil { writers.insert(Self.writer(nexus)) }
            model.register(nexus, other == 0 ? nil : other)
            generation += 1
        case 1: guard model.reserve(nexus) else { return SCSIReply(status: .reservationConflict) }
        case 4, 5:
            let victims = model.registrations.filter { $0.key == other && $0.session != nexus }
            guard !victims.isEmpty, model.preempt(nexus, victim: other) else { return SCSIReply(status: .reservationConflict) }
            writers.subtract(victims.map { Self.writer($0.session) })
            if action == 5 { held.removeAll { $0.holder == other } }
            generation += 1
            if case .lostPreempts? = fault {
                throw SCSITransportError(cause: .deadline, outcome: .unknown, description: "The answer was lost with its path.")
            }
        default: return SCSIReply(status: .checkCondition, sense: SCSISense(key: .illegalRequest, code: 0x2400))
        }
        return SCSIReply(status: .good)
    }

    fileprivate static func writer(_ nexus: String) -> Substring { nexus.prefix { $0 != "/" } }

    private var listOfKeys: [UInt8] {
        var data = [UInt8](bigEndian: generation)
        data.append(bigEndian: UInt32(model.keys.count * 8))
        for key in model.keys.sorted() { data.append(bigEndian: key) }
        return data
    }
    private var reservation: [UInt8] {
        var data = [UInt8](bigEndian: generation)
        guard let key = model.holderKey else { return data + [0, 0, 0, 0] }
        data.append(bigEndian: UInt32(16))
        data.append(bigEndian: key)
        return data + [0, 0, 0, 0, 0, ReservationType.writeExclusiveRegistrantsOnly.rawValue, 0, 0]
    }
}
