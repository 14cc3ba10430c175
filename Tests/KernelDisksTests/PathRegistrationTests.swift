import SCSI
import Synchronization
import Testing

@testable import KernelDisks

/// An array with one registration per initiator port. Several paths can share a port.
private final class FakeArray: Sendable {
    struct State {
        var keys: [String: UInt8] = ["hba1": 7]
        var capacity = 8
        var supportsAPTPL = true
        var isPersistent = true
        /// The number of commands after which another node removes all keys.
        var commandsUntilFence = Int.max
    }
    let state: Mutex<State>
    init(_ state: State = State()) { self.state = Mutex(state) }
    var keys: [String: UInt8] { state.withLock { $0.keys } }
    func path(_ port: String) -> Path { Path(array: self, name: port) }

    struct Path: SCSITransport {
        let array: FakeArray
        let name: String
        func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) { Issue.record("A registration must not reset the LUN.") }
        func execute(_ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration) -> SCSIReply {
            array.state.withLock { state in
                if state.commandsUntilFence == 0 { state.keys = [:] }
                state.commandsUntilFence -= 1
                guard case .toDevice(let list) = command.transfer else {
                    let words: [UInt8] = [UInt8(state.keys.count * 8)] + state.keys.values
                    return SCSIReply(status: .good, data: words.flatMap { [0, 0, 0, 0, 0, 0, 0, $0] })
                }
                let isPersistent = list[20] & 1 != 0
                if isPersistent, !state.supportsAPTPL { return illegal(0x2400) }
                if command.descriptorBlock[1] == 0, list[7] != state.keys[name] ?? 0 { return SCSIReply(status: .reservationConflict) }
                if state.keys[name] == nil, state.keys.count == state.capacity {
                    // The paths before this one have accepted the command.
                    state.isPersistent = isPersistent
                    return illegal(0x5504)
                }
                (state.keys[name], state.isPersistent) = (list[15] == 0 ? nil : list[15], isPersistent)
                return SCSIReply(status: .good)
            }
        }
    }
}

private func illegal(_ code: UInt16) -> SCSIReply { SCSIReply(status: .checkCondition, sense: SCSISense(key: .illegalRequest, code: code)) }

@Suite("Registering through late paths")
struct PathRegistrationTests {
    private let registration = PathRegistration(key: ReservationKey(rawValue: 7), isPersistent: true)

    private func addSecondPort(to array: FakeArray) async throws -> Bool {
        try await registration.extend(to: array.path("hba2"), of: .zero, host: array.path("hba1"))
    }

    @Test("A late path is registered on an array without APTPL")
    func withoutAPTPL() async throws {
        let array = FakeArray(.init(supportsAPTPL: false))
        #expect(try await addSecondPort(to: array))
        #expect(array.keys == ["hba1": 7, "hba2": 7])
    }

    @Test("Two paths that share one registration do not look like a fence")
    func onePerInitiator() async throws {
        let array = FakeArray()
        for _ in 1...2 { #expect(try await addSecondPort(to: array)) }
        #expect(array.keys == ["hba1": 7, "hba2": 7])
    }

    @Test("A fence before any of the commands is not undone", arguments: 0...3)
    func fence(after count: Int) async {
        let array = FakeArray(.init(commandsUntilFence: count))
        #expect((try? await addSecondPort(to: array)) != true)
        #expect(array.keys.isEmpty)
    }

    @Test("A full registration table is reported and leaves APTPL on")
    func fullTable() async {
        let array = FakeArray(.init(capacity: 1))
        let error = await #expect(throws: ReservationError.self) { try await addSecondPort(to: array) }
        #expect(error?.description.contains("registration table is full") == true)
        let isPersistent = array.state.withLock { $0.isPersistent }
        #expect(isPersistent)
    }

    @Test("The key and the APTPL bit are read from a registration command")
    func parsing() {
        #expect(PathRegistration(.reserve(.registerAndIgnore(new: registration.key, persistent: true))) == registration)
        #expect(PathRegistration(.reserve(.clear(key: registration.key))) == nil)
    }

    @Test("An unmapped path is skipped, and the disk is gone only if all paths are unmapped")
    func unmappedPath() throws {
        let disk = KernelDisk(device: "/dev/dm-0", paths: ["/dev/sda", "/dev/sdb"], map: "x", name: "x", lun: 1)
        func work(_ command: SCSICommand) -> DiskWork { DiskWork(disk: disk, command: command, limit: .seconds(1), devices: OpenDevices()) }
        func reply(_ command: SCSICommand, _ path: String) -> DiskWork.PathOutcome {
            if path == "/dev/sdb" { return .answered(SCSIReply(status: .good, data: [0])) }
            return .answered(command.descriptorBlock[0] == 0x12 ? SCSIReply(status: .good, data: [0x7f]) : illegal(0x2500))
        }
        #expect(try work(.testUnitReady).anyPath(reply).status == .good)
        #expect(try work(.inquiry).anyPath(reply).data == [0])
        #expect(try work(.reserve(.registerAndIgnore(new: registration.key, persistent: true))).everyPath(reply).status == .good)
        #expect(try work(.testUnitReady).anyPath { _, _ in .answered(illegal(0x2500)) }.sense?.isUnitGone == true)
    }
}
