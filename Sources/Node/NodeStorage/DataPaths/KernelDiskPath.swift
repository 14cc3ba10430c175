import ClusterModel
import DataPath
import Executors
import Foundation
import KernelDisks
import Logging
import QEMU
import SCSI
import Synchronization

/// Where the host has block devices for the shared disks: QEMU opens a device of each machine's extents, and nothing of Apus is in the way.
///
/// All processes of the host share its registration, so taking that away stops its machines.
package final class KernelDiskPath: DiskPath {
    let session = KernelDiskSession()
    private let logger: Logger
    /// Devices are made and removed behind it: a machine may be started again right after its end.
    private let gate = SerialGate()
    private let state = Mutex(State())

    private struct State {
        /// As they are, by their names.
        var devices: [String: MappedDevice] = [:]
        /// Machines whose devices are not needed any more.
        var closed: Set<UUID> = []
    }

    package init(logger: Logger) { self.logger = logger }

    package func connect() async throws -> any ServingSession { session }
    package var status: DataPathStatus? { session.status }
    package func tell(_ listener: @escaping @Sendable () -> Void) { session.changes.tell(listener) }

    package func open(_ exports: [String: DataPathExport], of machine: UUID, for user: UInt32) async throws -> [String: DiskAttachment] {
        try await gate.run { () async throws in
            _ = state.withLock { $0.closed.remove(machine) }
            var attachments: [String: DiskAttachment] = [:]
            for (name, export) in exports {
                let copy = export.copy.flatMap { DataPathExport($0, byteCount: export.byteCount) }
                let device = MappedDevice(
                    name: Self.prefix(machine) + name, place: try place(export), copy: try copy.map(place), isReadOnly: export.isReadOnly,
                    user: user)
                try await make(device)
                session.note(device.copy.map { _ in .init() }, of: DataPathFolder.exportName(machine, disk: name), device)
                attachments[name] = .device(path: device.path)
            }
            session.note(exports.values.map(\.disk), of: machine)
            return attachments
        }
    }

    private func place(_ export: DataPathExport) throws -> MappedDevice.Place {
        .init(
            disk: try session.device(of: export.disk),
            parts: export.places(at: 0, count: Int(export.byteCount)).map { .init(offset: $0.offset, byteCount: UInt64($0.count)) })
    }

    private func make(_ device: MappedDevice) async throws {
        guard state.withLock({ $0.devices[device.name] }) != device else { return try device.show() }
        state.withLock { $0.devices[device.name] = nil }
        try await device.make()
        state.withLock { $0.devices[device.name] = device }
    }

    package func close(_ machine: UUID) {
        _ = state.withLock { $0.closed.insert(machine) }
        do { try MappedDevice.hideAll(beginningWith: Self.prefix(machine)) } catch {
            logger.warning("failed to revoke disk access from the user of a stopped VM", metadata: ["reason": "\(error)"])
        }
        session.note([], of: machine)
    }

    private static func prefix(_ machine: UUID) -> String { "apus-\(machine.uuidString.lowercased())-" }
    private static func machine(ofDevice name: String) -> UUID? { UUID(uuidString: String(name.dropFirst("apus-".count).prefix(36))) }

    /// Until cancelled: notices when this node was fenced, registers new paths, looks how far copies are, and removes devices that nobody needs.
    package func run() async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await self.session.watch(self.logger) }
            group.addTask { await self.tendDevices() }
        }
    }

    private func tendDevices() async {
        for await _ in ticks(every: .milliseconds(500), startsNow: true) {
            for (export, device) in session.copiedDevices { await look(at: device, export) }
            for machine in state.withLock({ $0.closed }) {
                do { try await removeDevices(of: machine) } catch {
                    logger.info("failed to remove the devices of a VM, will retry later", metadata: ["reason": "\(error)"])
                }
            }
        }
    }

    private func look(at device: MappedDevice, _ export: String) async {
        await gate.run {
            guard session.copiedDevices[export] == device, session.serves(device) else { return }
            var copy = DataPathStatus.Export.Copy()
            do throws(DeviceMapperError) { copy.byteCount = try await device.copiedByteCount() } catch {
                copy.problem = error.problem
                logger.warning("stopped copying a disk", metadata: ["device": "\(device.name)", "reason": "\(error)"])
                // All that was answered is in the old place. What the guest wrote since waits until there is no other.
                var old = device
                old.copy = nil
                do { try await make(old) } catch {
                    logger.error("failed to detach a disk from its copy", metadata: ["device": "\(device.name)", "reason": "\(error)"])
                    return
                }
            }
            session.note(copy, of: export, device)
        }
    }

    /// The kernel copies on by itself, also what an earlier service had begun; it ends with the device.
    package func endCopies(of machine: UUID) async throws {
        close(machine)
        try await removeDevices(of: machine)
        try await MappedDevice.awaitRemoval(beginningWith: Self.prefix(machine), within: .seconds(10))
    }

    /// Multipath holds writes back while a disk has no path, and a QEMU that was killed waits for them in the kernel. They would go out under the
    /// host's next registration, over what the machine has written elsewhere meanwhile. So first all devices of such machines have to be gone, which
    /// ``run()`` sees to.
    package func awaitSilence(
        besides machines: Set<UUID>, at disks: [LogicalUnitNumber], within limit: Duration
    ) async -> [LogicalUnitNumber: String] {
        let end = ContinuousClock.now + limit
        func left() -> [MappedDeviceState] {
            MappedDeviceState.all(beginningWith: "apus-").filter { device in
                guard let machine = Self.machine(ofDevice: device.name) else { return false }
                return !machines.contains(machine)
            }
        }
        // Also those that an earlier service left behind.
        for machine in Set(left().compactMap { Self.machine(ofDevice: $0.name) }) { close(machine) }
        let devices = await poll(within: end - .now, every: .milliseconds(20)) { left().isEmpty } ? [] : left()
        var busy: [LogicalUnitNumber: String] = [:]
        for lun in disks {
            do throws(SCSITransportError) { try await session.awaitOwnChanges(of: lun, within: max(end - .now, .zero)) } catch {
                busy[lun] = error.description
            }
            guard let disk = session.disk(lun)?.device, let device = devices.first(where: { $0.disks.contains(disk) }) else {
                continue
            }
            busy[lun] = "\(device)"
        }
        return busy
    }

    /// Stops using a disk that has left the cluster. Devices of ejected images and detached disks can still refer to it.
    func release(_ disk: DiskID, at lun: LogicalUnitNumber) async throws {
        session.release(disk, at: lun)
        try await gate.run { () async throws in
            for device in session.devices(on: [lun]) {
                state.withLock { $0.devices[device.name] = nil }
                try await MappedDevice.remove(device.name)
            }
        }
    }

    /// Removes the device of a detached disk. Fails while a process has it open.
    func removeDevice(of disk: String, machine: UUID) async throws {
        let name = Self.prefix(machine) + disk
        try await gate.run { () async throws in
            state.withLock { $0.devices[name] = nil }
            if MappedDeviceState.all(beginningWith: name).contains(where: { $0.name == name }) { try await MappedDevice.remove(name) }
        }
    }

    private func removeDevices(of machine: UUID) async throws {
        try await gate.run { () async throws in
            guard state.withLock({ $0.closed.contains(machine) }) else { return }
            try await MappedDevice.removeAll(beginningWith: Self.prefix(machine))
            state.withLock { state in
                state.closed.remove(machine)
                state.devices = state.devices.filter { !$0.key.hasPrefix(Self.prefix(machine)) }
            }
        }
    }
}

/// The host's block devices as a session that serves machines. It does not die: disks come and go, and the kernel sees to their paths.
final class KernelDiskSession: ServingSession {
    let changes = DataPathChanges()
    private let transport = KernelTransport()
    private let state = Mutex(State())

    private struct State {
        var units: [DiskID: Unit] = [:]
        /// The disks whose registrations are being read.
        var asked: Set<DiskID> = []
        var disksInUse: [UUID: [DiskID]] = [:]
        /// Devices with a copy, by the names of their exports.
        var copies: [String: (device: MappedDevice, copy: DataPathStatus.Export.Copy)] = [:]
    }
    private struct Unit {
        var lun: LogicalUnitNumber
        var key: UInt64?
        var isRefused = false
        /// When it was asked the question that it has not answered yet.
        var asked: ContinuousClock.Instant?
    }

    let number: UInt64 = 1
    var loss: String? { nil }
    var keepsRegistrations: Bool { true }
    var name: String { transport.name }
    func close() async {}
    func disk(_ lun: LogicalUnitNumber) -> KernelDisk? { transport.disk(lun) }
    func accessibleByteCount(of lun: LogicalUnitNumber) -> UInt64? { transport.accessibleByteCount(of: lun) }
    func redundantPaths(to lun: LogicalUnitNumber) -> [any SCSITransport] { transport.redundantPaths(to: lun) }
    func rescan(_ lun: LogicalUnitNumber) async throws { try await transport.rescan(lun) }

    fileprivate func release(_ disk: DiskID, at lun: LogicalUnitNumber) {
        state.withLock { $0.units[disk] = nil }
        transport.closeDevice(of: lun)
        changes.note(status)
    }

    func execute(
        _ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration
    ) async throws(SCSITransportError) -> SCSIReply { try await transport.execute(command, on: lun, within: limit) }
    func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) {
        try await transport.resetLogicalUnit(lun, within: limit)
    }
    func awaitOwnChanges(of lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) {
        try await transport.awaitOwnChanges(of: lun, within: limit)
    }
    /// Only the writes of this process matter: QEMU and an earlier service cannot exit before the kernel has completed theirs.
    func quiesce(_ extents: [Extent], at lun: LogicalUnitNumber) async throws(SCSITransportError) {
        try await awaitOwnChanges(of: lun, within: .seconds(5))
    }

    var status: DataPathStatus {
        state.withLock { state in
            var status = DataPathStatus()
            status.session = number
            let inUse = state.disksInUse.values.flatMap { $0 }
            status.disks = state.units.sorted { $0.key < $1.key }.map { disk, unit in
                .init(
                    disk: disk, state: unit.isRefused ? .refused : .served, openCount: inUse.count { $0 == disk },
                    oldestMilliseconds: unit.asked.map { Int((.now - $0) / .milliseconds(1)) })
            }
            status.exports = state.copies.sorted { $0.key < $1.key }.map { name, entry in
                var export = DataPathStatus.Export(name: name)
                export.copy = entry.copy
                return export
            }
            return status
        }
    }

    func admit(_ units: [DataPathUnit]) async throws(SCSITransportError) {
        for device in devices(on: units.filter { $0.key != nil }.compactMap { LogicalUnitNumber(address: $0.lun) }) where device.isSuspended
        {
            do { try await MappedDevice.resume(device.name) } catch { throw Self.failure(error) }
        }
        state.withLock { state in
            for unit in units {
                guard let lun = LogicalUnitNumber(address: unit.lun) else { continue }
                state.units[unit.disk] = Unit(lun: lun, key: unit.key)
            }
        }
        changes.note(status)
    }

    /// Nothing of Apus is between a machine and its disks. While this node has a registration its machines write; see ``suspend(_:at:)``.
    func hold(_ disks: [DiskID]) {}

    /// Has machines wait at a disk until they are admitted. For a node without a registration there, whose next one would let through what they write.
    func suspend(_ disk: DiskID, at lun: LogicalUnitNumber) async throws(SCSITransportError) {
        // From here on no device is made or changed there, which would let it go on.
        _ = state.withLock { $0.units.removeValue(forKey: disk) }
        for device in devices(on: [lun]) where !device.isSuspended {
            do { try await MappedDevice.suspend(device.name) } catch { throw Self.failure(error) }
        }
    }

    /// What machines have of these disks.
    func devices(on luns: [LogicalUnitNumber]) -> [MappedDeviceState] {
        let disks = Set(luns.compactMap { transport.disk($0)?.device })
        return MappedDeviceState.all(beginningWith: "apus-").filter { !disks.isDisjoint(with: $0.disks) }
    }
    private static func failure(_ error: DeviceMapperError) -> SCSITransportError {
        SCSITransportError(cause: .refused, outcome: .unknown, description: error.description)
    }

    func note(_ disks: [DiskID], of machine: UUID) {
        state.withLock { state in
            state.disksInUse[machine] = disks.isEmpty ? nil : disks
            if disks.isEmpty { state.copies = state.copies.filter { !$0.key.hasPrefix(DataPathFolder.exportName(machine, disk: "")) } }
        }
    }

    /// - Parameter copy: How far it is; nil when there is none.
    func note(_ copy: DataPathStatus.Export.Copy?, of export: String, _ device: MappedDevice) {
        state.withLock { $0.copies[export] = copy.map { (device, $0) } }
    }
    /// Those whose copy has not failed.
    var copiedDevices: [String: MappedDevice] {
        state.withLock { $0.copies.filter { $0.value.copy.problem == nil }.mapValues(\.device) }
    }

    /// - Throws: For a disk that this node does not serve machines from. Whoever is not registered writes nothing: so nothing of an unregistered
    ///   node is under way when a volume is reserved for the first time.
    func device(of disk: DiskID) throws -> String {
        guard let unit = state.withLock({ $0.units[disk] }), unit.key != nil, let found = transport.disk(unit.lun) else {
            throw NoDevice(disk: disk)
        }
        return found.device
    }

    /// Whether machines write to the disk that a device lies on.
    func serves(_ device: MappedDevice) -> Bool {
        state.withLock { $0.units.values.contains { $0.key != nil && transport.disk($0.lun)?.device == device.place.disk } }
    }

    struct NoDevice: Error, CustomStringConvertible {
        var disk: DiskID
        var description: String { "This node has no block device for \(disk), or is not registered with that disk yet." }
    }

    /// Until cancelled. That a path is dead must not hide that this node was fenced.
    func watch(_ logger: Logger) async {
        await withDiscardingTaskGroup { group in
            group.addTask { await PathRegistrar(transport: self.transport, logger: logger).run() }
            for await _ in ticks(every: .milliseconds(500), startsNow: true) {
                // Each disk is queried separately, and not again before it has responded.
                let idle = state.withLock { state in
                    let idle = state.units.filter { $0.value.key != nil && !$0.value.isRefused && !state.asked.contains($0.key) }
                    state.asked.formUnion(idle.keys)
                    return idle
                }
                for (disk, unit) in idle {
                    group.addTask {
                        await self.look(at: disk, unit, logger)
                        _ = self.state.withLock { $0.asked.remove(disk) }
                    }
                }
            }
        }
    }

    private func look(at disk: DiskID, _ unit: Unit, _ logger: Logger) async {
        guard let key = unit.key else { return }
        let reservations = PersistentReservations(unit.lun, of: transport, disk: disk.description)
        state.withLock { if $0.units[disk]?.asked == nil { $0.units[disk]?.asked = .now } }
        // A disk that does not answer says nothing about this node.
        guard let keys = try? await reservations.keys(until: .now + DiskPatience.change).keys else { return }
        state.withLock { $0.units[disk]?.asked = nil }
        guard !keys.contains(ReservationKey(rawValue: key)) else { return }
        let isNews = state.withLock { state in
            guard state.units[disk]?.key == key else { return false }
            state.units[disk]?.isRefused = true
            return true
        }
        // It may have registered anew while the disk was slow.
        guard isNews else { return }
        logger.error("this node was fenced: its registration was removed", metadata: ["disk": "\(disk)"])
        changes.note(status)
    }
}
