import ClusterModel
import SCSI
import SharedDisks
import Testing

@testable import KernelDisks

@Suite("NVMe disks, asked in SCSI")
struct NVMeTests {
    private let own = ReservationKey(rawValue: 0x0102_0304_0506_0708)
    private let other = ReservationKey(rawValue: 0xa1)

    /// Opcode, dword 10 and both keys are those of the NVM Express Base Specification 2.1, 7.5 to 7.7.
    @Test("Every change of reservations has its command")
    func changes() throws {
        let type = ReservationType.writeExclusiveRegistrantsOnly
        let table: [(ReservationAction, UInt8, UInt32)] = [
            (.register(old: .none, new: own, persistent: true), 0x0d, 0xc000_0000),
            (.register(old: own, new: other, persistent: false), 0x0d, 2),
            (.register(old: own, new: .none, persistent: false), 0x0d, 1),
            (.registerAndIgnore(new: own, persistent: true), 0x0d, 0xc000_000a),
            (.reserve(key: own, type), 0x11, 0x300),
            (.preempt(key: own, victim: other, type), 0x11, 0x302),
            (.preemptAndAbort(key: own, victim: other, type), 0x11, 0x302),
            (.release(key: own, type), 0x15, 0x300),
            (.clear(key: own), 0x15, 1),
        ]
        for (action, opcode, word) in table {
            let command = try #require(NVMeCommand(persistentReserveOut: .reserve(action)))
            #expect(command.opcode == opcode && command.word10 == word && !command.isAdmin, "\(action)")
        }
        let fence = NVMeCommand(persistentReserveOut: .reserve(.preemptAndAbort(key: own, victim: other, type)))
        #expect(fence?.transfer == .toDevice([8, 7, 6, 5, 4, 3, 2, 1, 0xa1, 0, 0, 0, 0, 0, 0, 0]))
        #expect(fence?.victim == other)
        for action in [ReservationAction.preempt(key: own, victim: own, type), .reserve(key: own, type), .clear(key: own)] {
            #expect(NVMeCommand(persistentReserveOut: .reserve(action))?.victim == nil)
        }
        let move = ReservationAction.registerAndMove(
            key: own, new: other, unregister: false, persistent: false, relativePort: 1, transportID: [UInt8](repeating: 0, count: 24))
        #expect(NVMeCommand(persistentReserveOut: .reserve(move)) == nil)
    }

    private func report(type: UInt8, _ registrants: [(key: UInt8, holds: Bool)]) throws -> NVMeReservationReport {
        var bytes: [UInt8] = [9, 0, 0, 0, type, UInt8(registrants.count), 0, 0, 0, 1] + [UInt8](repeating: 0, count: 54)
        for (key, holds) in registrants {
            bytes += [0xff, 0xff, holds ? 1 : 0, 0, 0, 0, 0, 0, key, 0, 0, 0, 0, 0, 0, 0]
            bytes += [UInt8](repeating: key, count: 16) + [UInt8](repeating: 0, count: 32)
        }
        return try NVMeReservationReport(parsing: bytes)
    }

    @Test("The report answers READ KEYS and READ RESERVATION")
    func reading() throws {
        let one = try report(type: 3, [(0xa1, false), (0xb2, true)])
        #expect(try RegisteredKeys(parsing: one.keys).keys.map(\.rawValue) == [0xa1, 0xb2])
        let holder = CurrentReservation.Holder(key: ReservationKey(rawValue: 0xb2), type: .writeExclusiveRegistrantsOnly)
        #expect(try CurrentReservation(parsing: one.reservation) == CurrentReservation(generation: 9, holder: holder))

        let all = try report(type: 5, [(0xa1, true), (0xb2, true)])
        #expect(try CurrentReservation(parsing: all.reservation).holder == .init(key: .none, type: .writeExclusiveAllRegistrants))
        #expect(try CurrentReservation(parsing: report(type: 0, [(0xa1, false)]).reservation).holder == nil)
        #expect(throws: MalformedData.self) { try report(type: 7, []) }
        #expect(throws: MalformedData.self) { try NVMeReservationReport(parsing: [1, 2, 3]) }
    }

    private func sample(commands: UInt8 = 0x2c, features: UInt8 = 1) throws -> NVMeIdentity {
        var controller = [UInt8](repeating: 0, count: 4_096)
        controller.replaceSubrange(4..<8, with: "SN42".utf8)
        controller.replaceSubrange(24..<34, with: "Some Array".utf8)
        controller.replaceSubrange(64..<67, with: "7.3".utf8)
        controller[520] = commands
        controller[525] = 1
        var space = [UInt8](repeating: 0, count: 4_096)
        space[2] = 0x10  // 2^20 blocks
        (space[24], space[26], space[31], space[33]) = (features, 1, 0x7f, 1)
        space[128 + 4 + 2] = 12
        return try NVMeIdentity(controller: controller, namespace: space)
    }

    @Test("Identify answers INQUIRY, READ CAPACITY, MODE SENSE and REPORT CAPABILITIES")
    func identity() throws {
        let identity = try sample()
        let inquiry = try StandardInquiry(parsing: identity.inquiry)
        #expect(inquiry.isDisk && inquiry.vendor == "NVMe" && inquiry.product == "Some Array" && inquiry.revision == "7.3")
        let capacity = try ReadCapacity(parsing: identity.capacity)
        #expect(capacity.blockCount == 1 << 20 && capacity.blockByteCount == 4_096 && capacity.isThin && capacity.unmappedReadsZero)
        let cache = try CachingModePage(parsing: identity.cachingPage)
        #expect(cache.hasWriteCache && cache.takesForcedWrites)
        let reservations = try ReservationCapabilities(parsing: identity.reservationCapabilities(persistsNow: false))
        #expect(reservations.types == Set(ReservationType.allCases) && reservations.canPersistThroughPowerLoss)
        #expect(!reservations.persistsThroughPowerLossNow)
        // Without reservations, and without a way to write zeroes.
        let less = try sample(commands: 0)
        #expect(try ReservationCapabilities(parsing: less.reservationCapabilities(persistsNow: false)).types == [])
        #expect(try !ReadCapacity(parsing: less.capacity).isThin)
    }

    @Test(
        "A disk has one name on all nodes, whichever kind its namespace has",
        arguments: [
            ("uuid.00000002-0000-4000-8000-000000000002", "uuid.00000002-0000-4000-8000-000000000002"),
            ("eui.0025388b710116a4", "eui.0025388b710116a4"),
            ("eui.00000000000000010025380000000001", "eui.00000000000000010025380000000001"),
            ("nvme.1af4-51454d55-51454d5500-00000003", "t10.NVMe-Some-Array-SN42_3"),
        ])
    func names(kernel: String, expected: String) throws {
        let identity = try sample()
        let pages = try SupportedPages(parsing: try #require(identity.page(0, name: kernel, number: 3)))
        #expect(pages.contains(.unitSerialNumber) && pages.contains(.deviceIdentification) && !pages.contains(.blockLimits))
        #expect(identity.page(0xb0, name: kernel, number: 3) == nil)
        let serial = try UnitSerialNumber(parsing: try #require(identity.page(0x80, name: kernel, number: 3)))
        let names = try DeviceIdentification(parsing: try #require(identity.page(0x83, name: kernel, number: 3)))
        let id = DiskID(inquiry: try StandardInquiry(parsing: identity.inquiry), serial: serial.text, designators: names.designators)
        #expect(id == DiskID(expected))
    }

    @Test("What a command ended with", arguments: [(0x4083, 0x18), (0, 0), (0x4002, 2), (0x07, 0x40)])
    func statuses(field: Int32, status: UInt8) {
        #expect(NVMeStatus(field: field).reply.status.code == status)
        #expect(NVMeStatus(field: 0x4302).isOfPath && !NVMeStatus(field: field).isOfPath)
    }
}
