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

/// The data path of a local disk on which QEMU opens disk files or device-mapper devices, so that guest I/O bypasses `apus-diskd`.
///
/// `apus-diskd` still holds the lock and serves the node service. It also serves the disks that have neither a file nor a device.
final class DirectDiskPath: DiskPath {
    /// udev creates the device nodes. Lab nodes and containers have no udev, and must not change the devices of their host.
    private static var hasDeviceMapper: Bool {
        ["/dev/mapper/control", "/run/udev/control"].allSatisfy(FileManager.default.fileExists(atPath:))
    }

    private struct State {
        var blockDevice: LocalBlockDevice?
        /// nil until the disk was opened, and `.some(nil)` if it is not a directory.
        var files: DiskFiles??
        /// The devices that this process has loaded, by name.
        var devices: [String: MappedDevice] = [:]
        /// The VMs whose devices must be removed.
        var closed: Set<UUID> = []
    }

    private let id: DiskID
    private let location: Mutex<String>
    private let process: DataPathProcess
    private let names: DirectDeviceNames
    private let grants: DiskFileGrants
    private let logger: Logger
    /// Serializes the creation and removal of devices, and the granting of files.
    private let gate = SerialGate()
    private let state = Mutex(State())

    init(_ id: DiskID, path: String, process: DataPathProcess, logger: Logger) {
        self.id = id
        location = Mutex(path)
        self.process = process
        self.logger = logger
        names = DirectDeviceNames(disk: id)
        grants = DiskFileGrants(in: process.folder)
    }

    private var path: String { location.withLock { $0 } }
    /// Whether a VM has a device or a file on this disk.
    var isOpenInVM: Bool { !MappedDevice.names(beginningWith: names.prefix).isEmpty || !grants.machines.isEmpty }

    /// Opens the disk at another path from now on. Existing devices keep the file that they have open.
    func relocate(to path: String) {
        location.withLock { $0 = path }
        state.withLock { ($0.blockDevice, $0.files) = (nil, nil) }
    }

    func connect() async throws -> any ServingSession {
        let session = try await process.connect()
        // After a power failure, the users of VMs still own their files.
        do { _ = try await diskFiles() } catch {
            logger.info("cannot check the disk files of a local disk", metadata: ["disk": "\(path)", "reason": "\(error)"])
        }
        return session
    }

    /// The disk files of a volume in a directory; nil for a file or device.
    func diskFiles() async throws -> DiskFiles? {
        if let known = state.withLock({ $0.files }) { return known }
        return try await gate.run { () async throws in try await openFiles() }
    }

    /// The caller must be inside the gate.
    private func openFiles() async throws -> DiskFiles? {
        if let known = state.withLock({ $0.files }) { return known }
        let path = path
        let files = try await DiskFiles.open(path: path, id: id) { [logger] in
            logger.warning("cannot reserve the space of a volume, will retry", metadata: ["disk": "\(path)", "reason": "\($0)"])
        }
        if let files {
            let granted = try grantedFiles()
            try await files.recover(keeping: granted)
            state.withLock { $0.files = .some(files) }
            // A VM that was closed meanwhile could not return its files.
            for file in granted.subtracting(try grantedFiles()) { try files.revoke(file) }
        }
        state.withLock { $0.files = self.path == path ? .some(files) : nil }
        return files
    }

    private func grantedFiles() throws -> Set<UUID> { Set(try grants.machines.flatMap { try grants.files(of: $0).values }) }

    var status: DataPathStatus? { process.status }
    func tell(_ listener: @escaping @Sendable () -> Void) { process.tell(listener) }
    /// A local disk has no registrations to wait for.
    func awaitSilence(besides: Set<UUID>, at: [LogicalUnitNumber], within: Duration) -> [LogicalUnitNumber: String] { [:] }

    func open(_ exports: [String: DataPathExport], of machine: UUID, for user: UInt32) async throws -> [String: DiskAttachment] {
        try await open(exports, thick: [], of: machine, for: user)
    }

    /// - Parameter thick: The names of the thick disks. Only they can use a file, because QEMU would let a thin disk outgrow its extents.
    func open(
        _ exports: [String: DataPathExport], thick: Set<String>, of machine: UUID, for user: UInt32
    ) async throws -> [String: DiskAttachment] {
        try await gate.run { () async throws in
            let devices = Set(MappedDevice.names(beginningWith: names.prefix(of: machine)))
            // A running VM keeps its kinds of attachment, also after a restart of the node service.
            let served = exports.keys.filter { process.folder.export(named: DataPathFolder.exportName(machine, disk: $0)) != nil }
            var canMap = Self.hasDeviceMapper && (served.isEmpty || !devices.isEmpty)
            var files: DiskFiles?
            do { files = try await openFiles() } catch {
                try fallBack(after: error, hadDevices: !devices.isEmpty)
                canMap = false
            }
            var snapshot = try await files?.snapshot()
            var attachments: [String: DiskAttachment] = [:]
            var (granted, mapped): ([String: UUID], [String: DataPathExport]) = ([:], [:])
            for (name, export) in exports {
                let ranges = export.places(at: 0, count: Int(export.byteCount)).map { $0.offset..<$0.offset + UInt64($0.count) }
                var facts = LocalDiskRoute.Facts(
                    isServed: served.contains(name), hasDevice: devices.contains(names.prefix(of: machine) + name),
                    mayHaveFile: files != nil && thick.contains(name), overlapsFiles: snapshot?.overlaps(ranges) == true, canMap: canMap)
                if LocalDiskRoute(facts) == .file, let files {
                    switch try await files.place(ranges) {
                    case .file(let file, let path): (granted[name], attachments[name]) = (file, .file(path: path))
                    case .unavailable(let reason):
                        logger.warning("QEMU cannot open a disk as a file", metadata: ["disk": "\(name)", "reason": "\(reason)"])
                        snapshot = try await files.snapshot()
                        (facts.mayHaveFile, facts.overlapsFiles) = (false, snapshot?.overlaps(ranges) == true)
                    }
                }
                if LocalDiskRoute(facts) == .device { mapped[name] = export }
            }
            if !mapped.isEmpty || !devices.isEmpty {
                attachments.merge(try await mapIfPossible(mapped, of: machine, for: user, hadDevices: !devices.isEmpty)) { $1 }
            }
            if let files {
                // QEMU can still have a file open after its disk has changed to `apus-diskd`.
                let kept = try grants.files(of: machine).filter { exports[$0.key] != nil }
                try grants.replace(granted.merging(kept) { new, _ in new }, of: machine, for: user, in: files)
            }
            let rest = exports.filter { attachments[$0.key] == nil }
            if rest.isEmpty { try process.close(machine) } else { attachments.merge(try process.open(rest, of: machine, for: user)) { $1 } }
            return attachments
        }
    }

    /// Returns no attachments if the VM must use `apus-diskd` instead.
    private func mapIfPossible(
        _ exports: [String: DataPathExport], of machine: UUID, for user: UInt32, hadDevices: Bool
    ) async throws -> [String: DiskAttachment] {
        _ = state.withLock { $0.closed.remove(machine) }
        do { return try await map(exports, of: machine, for: user) } catch {
            if !hadDevices { try closeDevices(of: machine) }
            try fallBack(after: error, hadDevices: hadDevices)
            return [:]
        }
    }

    /// Throws the error if the VM cannot change to `apus-diskd`.
    private func fallBack(after error: any Error, hadDevices: Bool) throws {
        guard !hadDevices else { throw error }
        try Task.checkCancellation()
        logger.warning("cannot map a local disk, using apus-diskd instead", metadata: ["disk": "\(path)", "reason": "\(error)"])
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
        try closeDevices(of: machine)
        try process.close(machine)
        try grants.revokeAll(of: machine, in: state.withLock { $0.files } ?? nil)
    }

    private func closeDevices(of machine: UUID) throws {
        guard Self.hasDeviceMapper else { return }
        _ = state.withLock { $0.closed.insert(machine) }
        try MappedDevice.hideAll(beginningWith: names.prefix(of: machine))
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
