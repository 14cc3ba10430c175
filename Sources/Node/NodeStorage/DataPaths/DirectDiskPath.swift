import ClusterModel
import DataPath
import EmulatedDisks
import Executors
import Foundation
import KernelDisks
import Logging
import QEMU
import SCSI
import Synchronization

/// The data path of a local disk on which QEMU opens device-mapper devices, so that guest I/O bypasses `apus-diskd`.
///
/// `apus-diskd` still holds the lock and serves the node service. It also serves a VM whose devices cannot be created.
final class DirectDiskPath: DiskPath {
    /// udev creates the device nodes. Lab nodes and containers have no udev, and must not change the devices of their host.
    static var isAvailable: Bool { ["/dev/mapper/control", "/run/udev/control"].allSatisfy(FileManager.default.fileExists(atPath:)) }

    private struct State {
        var blockDevice: LocalBlockDevice?
        /// The devices that this process has loaded, by name.
        var devices: [String: MappedDevice] = [:]
        /// The VMs whose devices must be removed.
        var closed: Set<UUID> = []
    }

    private let id: DiskID
    private let location: Mutex<String>
    private let process: DataPathProcess
    private let names: DirectDeviceNames
    private let logger: Logger
    /// Serializes the creation and removal of devices.
    private let gate = SerialGate()
    private let state = Mutex(State())

    init(_ id: DiskID, path: String, process: DataPathProcess, logger: Logger) {
        self.id = id
        location = Mutex(path)
        self.process = process
        self.logger = logger
        names = DirectDeviceNames(disk: id)
    }

    private var path: String { location.withLock { $0 } }
    /// Whether a VM has a device on this disk.
    var hasDevices: Bool { !MappedDevice.names(beginningWith: names.prefix).isEmpty }

    /// Opens the disk at another path from now on. Existing devices keep the file that they have open.
    func relocate(to path: String) {
        location.withLock { $0 = path }
        state.withLock { $0.blockDevice = nil }
    }

    func connect() async throws -> any ServingSession { try await process.connect() }
    var status: DataPathStatus? { process.status }
    func tell(_ listener: @escaping @Sendable () -> Void) { process.tell(listener) }
    /// A local disk has no registrations to wait for.
    func awaitSilence(besides: Set<UUID>, at: [LogicalUnitNumber], within: Duration) -> [LogicalUnitNumber: String] { [:] }

    func open(_ exports: [String: DataPathExport], of machine: UUID, for user: UInt32) async throws -> [String: DiskAttachment] {
        try await gate.run { () async throws in
            // A running VM keeps its kind of attachment, also after a restart of the node service.
            if exports.keys.contains(where: { process.folder.export(named: DataPathFolder.exportName(machine, disk: $0)) != nil }) {
                return try process.open(exports, of: machine, for: user)
            }
            _ = state.withLock { $0.closed.remove(machine) }
            let hadDevices = !MappedDevice.names(beginningWith: names.prefix(of: machine)).isEmpty
            do {
                let attachments = try await map(exports, of: machine, for: user)
                try process.close(machine)
                return attachments
            } catch {
                guard !hadDevices else { throw error }
                try close(machine)
                try Task.checkCancellation()
                logger.warning("cannot map a local disk, using apus-diskd instead", metadata: ["disk": "\(path)", "reason": "\(error)"])
                return try process.open(exports, of: machine, for: user)
            }
        }
    }

    private func map(_ exports: [String: DataPathExport], of machine: UUID, for user: UInt32) async throws -> [String: DiskAttachment] {
        let disk = try await blockDevice()
        var unused = Set(MappedDevice.names(beginningWith: names.prefix(of: machine)))
        var attachments: [String: DiskAttachment] = [:]
        for (name, export) in exports {
            let device = names.device(name, export, of: machine, on: disk.path, for: user)
            if unused.remove(device.name) != nil, state.withLock({ $0.devices[device.name] }) == device {
                try device.show()
            } else {
                state.withLock { $0.devices[device.name] = nil }
                try await disk.refreshSize()
                try await device.make()
                try disk.protectPreallocation(from: device.path)
                state.withLock { $0.devices[device.name] = device }
            }
            attachments[name] = .device(path: device.path)
        }
        for name in unused {
            state.withLock { $0.devices[name] = nil }
            try await MappedDevice.removeWhenClosed(name)
        }
        return attachments
    }

    private func blockDevice() async throws -> LocalBlockDevice {
        if let device = state.withLock({ $0.blockDevice }), device.isPresent { return device }
        let device = try await LocalBlockDevice.open(path: path, id: id)
        state.withLock { $0.blockDevice = device }
        return device
    }

    func close(_ machine: UUID) throws {
        _ = state.withLock { $0.closed.insert(machine) }
        try MappedDevice.hideAll(beginningWith: names.prefix(of: machine))
        try process.close(machine)
    }

    /// This path makes no copies, because each move from a local disk leads to another path.
    func endCopies(of machine: UUID) throws { try close(machine) }

    /// Removes the devices of closed VMs. Call it periodically.
    func removeClosedDevices() async {
        for machine in state.withLock({ $0.closed }) {
            await gate.run {
                guard state.withLock({ $0.closed.contains(machine) }) else { return }
                let prefix = names.prefix(of: machine)
                state.withLock { $0.devices = $0.devices.filter { !$0.key.hasPrefix(prefix) } }
                do {
                    try await MappedDevice.removeAll(beginningWith: prefix)
                    _ = state.withLock { $0.closed.remove(machine) }
                } catch { logger.info("failed to remove the devices of a VM, will retry later", metadata: ["reason": "\(error)"]) }
            }
        }
    }

    /// Removes the device of a detached disk. Fails while a process has it open.
    func removeDevice(of disk: String, machine: UUID) async throws {
        let name = names.prefix(of: machine) + disk
        try await gate.run { () async throws in
            if MappedDevice.names(beginningWith: name).contains(name) { try await MappedDevice.remove(name) }
        }
    }

    /// Releases the disk after it has left the configuration. An open device remains until QEMU closes it.
    func release() async throws {
        try await gate.run { () async throws in
            state.withLock { $0 = State() }
            try await MappedDevice.removeAll(beginningWith: names.prefix)
        }
    }
}

/// Names the devices on one local disk. During a move, a VM disk has a device on two data paths, so the names include the disk.
struct DirectDeviceNames {
    let prefix: String

    init(disk: DiskID) { prefix = "apus-\(disk.rawValue.suffix(8))." }

    /// The UUID has no hyphens, because device-mapper limits a name to 127 characters.
    func prefix(of machine: UUID) -> String { prefix + machine.uuidString.lowercased().filter { $0 != "-" } + "-" }

    func device(_ name: String, _ export: DataPathExport, of machine: UUID, on disk: String, for user: UInt32) -> MappedDevice {
        let parts = export.places(at: 0, count: Int(export.byteCount)).map {
            MappedDevice.Place.Part(offset: LocalDiskStore.dataOffset + $0.offset, byteCount: UInt64($0.count))
        }
        return MappedDevice(
            name: prefix(of: machine) + name, place: .init(disk: disk, parts: parts), isReadOnly: export.isReadOnly, user: user)
    }
}
