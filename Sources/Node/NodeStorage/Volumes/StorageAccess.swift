import ClusterAPI
import ClusterModel
import DataPath
import Executors
import Foundation
import ISCSI
import KernelDisks
import Logging
import NodeContext
import QEMU
import SCSI
import SharedDisks
import VMDefinitions

/// This node's way to the shared disks: one session, opened again by decision and never by itself.
package actor StorageAccess {
    private nonisolated let configuration: SANConfiguration?
    /// Nil with a fixed list of nodes: there each QEMU has sessions of its own, and so has this service.
    package nonisolated let dataPath: (any DiskPath)?
    /// Protects the extents that this service has open.
    package nonisolated let leases: ExtentLeases
    /// The images that this node is removing as the coordinator.
    var imageRemovals: Set<ImageName> = []
    private let node: NodeName
    let logger: Logger
    private let authority: RecordAuthority
    private var link: Link?
    private var opening: Task<Link, any Error>?
    /// When ``visibleDisks()`` stops waiting for a new session. It waits once for each outage.
    private var reconnectDeadline: ContinuousClock.Instant?
    /// One for each disk, as long as this process lives: whoever changes a volume's metadata passes it, through whichever session.
    private var gates: [DiskID: SerialGate] = [:]
    /// Two disks must not get one label.
    private let initialization = SerialGate()

    /// Whether this node can have shared disks at all.
    package nonisolated var hasWay: Bool { configuration != nil || dataPath != nil }
    /// Whether the host's kernel has the shared disks, so that there is one session to them for all that is done here.
    package nonisolated var usesKernelDisks: Bool { dataPath is KernelDiskPath }

    /// A session, and what was found through it.
    package struct Link: Sendable {
        var session: any SANSession
        package var inventory: SharedDiskInventory
        var volumes: [DiskID: ClusterSharedVolume]
    }

    /// - Parameter authority: What decides who owns a machine.
    package init(configuration: SANConfiguration?, node: NodeName, authority: RecordAuthority, dataPath: (any DiskPath)?, logger: Logger) {
        self.configuration = configuration
        self.dataPath = dataPath
        self.authority = authority
        self.node = node
        self.logger = logger
        leases = ExtentLeases(node: node, logger: logger)
    }

    // MARK: The session

    /// Opens the session again soon after it died, so that the next one who needs it does not wait.
    package func keepConnected() async {
        guard hasWay else { return }
        var complained = false
        while !Task.isCancelled {
            do {
                // One that was slow would be missing until somebody asks for it.
                if try await connected().inventory.hasSlowDisks { _ = try await surveyAgain() }
                complained = false
            } catch {
                if !complained { logger.warning("the SAN is unreachable, retrying every second", metadata: ["error": "\(error)"]) }
                complained = true
            }
            await pause(about: .seconds(1))
        }
    }

    package func close() async {
        opening?.cancel()
        await link?.session.close()
        link = nil
    }

    private func connected() async throws -> Link {
        if let link, link.session.loss == nil { return link }
        if let opening { return try await opening.value }
        let task = Task { try await open() }
        opening = task
        defer { opening = nil }
        let new = try await task.value
        link = new
        reconnectDeadline = nil
        return new
    }

    private func open() async throws -> Link {
        if let lost = link?.session.loss { logger.warning("the session to the SAN was lost", metadata: ["reason": "\(lost)"]) }
        await link?.session.close()
        link = nil
        let session: any SANSession
        if let dataPath {
            session = try await dataPath.connect()
        } else {
            let target = try sanTarget()
            // The identity is the same after a restart of this service: the target then drops what is left of the session before, so that no
            // write of it can land any more.
            session = try await ISCSISession.open(
                target, identity: ISCSISessionIdentity(stableFor: "apusd on \(node)"))
        }
        let link = try await survey(session)
        logger.info("connected to the SAN", metadata: ["by": "\(session.name)", "disks": "\(link.inventory.items.count)"])
        return link
    }

    /// The target with this node's credentials.
    private func sanTarget() throws -> ISCSITarget {
        guard let configuration else {
            throw APIError(.refused, "\(node) has no SAN configured. Add san: to its node.yaml.", node: node)
        }
        var credentials: ISCSITarget.Credentials?
        if let user = configuration.user, let file = configuration.secretFile {
            let secret = try String(contentsOfFile: file, encoding: .utf8).trimmingCharacters(in: .whitespacesAndNewlines)
            credentials = .init(user: user, secret: secret)
        }
        return ISCSITarget(
            portal: configuration.portal, name: configuration.target, initiator: configuration.initiator, credentials: credentials)
    }

    /// A session for one purpose alone: what happens to it, and is registered through it, nobody else notices. Where the host's kernel has the disks
    /// there is only the host's own.
    package func session(
        as identity: ISCSISessionIdentity = ISCSISessionIdentity(), silenceLimit: Duration = .seconds(5), within limit: Duration
    ) async throws -> any SANSession {
        if let kernel = dataPath as? KernelDiskPath { return kernel.session }
        return try await ISCSISession.open(try sanTarget(), identity: identity, silenceLimit: silenceLimit, within: limit)
    }

    /// The host's devices for a disk, by its number here; nil where this node has sessions of its own.
    package nonisolated func kernelDisk(_ lun: Int) -> KernelDisk? {
        LogicalUnitNumber(lun).flatMap { (dataPath as? KernelDiskPath)?.session.disk($0) }
    }

    package var name: NodeName { node }

    private func survey(_ session: any SANSession) async throws -> Link {
        let earlier = link.flatMap { ($0.session as AnyObject) === (session as AnyObject) ? $0 : nil }
        let inventory = try await SharedDiskInventory.take(of: session, knowing: earlier?.inventory)
        for problem in inventory.problems where earlier?.inventory.problems.contains(problem) != true {
            logger.warning("a LUN cannot be used", metadata: ["problem": "\(problem)"])
        }
        var volumes: [DiskID: ClusterSharedVolume] = [:]
        for item in inventory.items {
            guard case .clusterSharedVolume(let volume, _) = item.status.content else { continue }
            // What is known of a volume stays known as long as its session does.
            if let known = earlier?.volumes[item.disk.id], known.id == volume, known.disk.capacity == item.disk.capacity {
                volumes[item.disk.id] = known
            } else {
                volumes[item.disk.id] = try await ClusterSharedVolume.open(item.disk, gate: gate(of: item.disk.id), authority: authority)
            }
        }
        return Link(session: session, inventory: inventory, volumes: volumes)
    }

    private func gate(of disk: DiskID) -> SerialGate {
        let gate = gates[disk] ?? SerialGate()
        gates[disk] = gate
        return gate
    }

    /// Looks again, because disks come and go and another node may have changed them.
    package func surveyAgain() async throws -> Link {
        let session = try await connected().session
        let new: Link
        do { new = try await survey(session) } catch  where session.loss != nil {
            // Looking does no harm, so it is done again through the next session.
            new = try await survey(connected().session)
        }
        link = new
        return new
    }

    func volume(_ disk: DiskID) async throws -> ClusterSharedVolume {
        if let volume = try await connected().volumes[disk] { return volume }
        if let volume = try await surveyAgain().volumes[disk] { return volume }
        throw APIError(.notFound, "\(node) finds no volume on disk \(disk). See: apus disk list", node: node)
    }

    // MARK: Disks

    package func inventory() async throws -> [SharedDiskStatus] { try await surveyAgain().inventory.statuses }

    /// Disks that were found when the session was opened; none while there is no session.
    ///
    /// Whoever asks has other questions too: a SAN that does not answer must not keep a node from answering. A session that was just lost
    /// is waited for, because it is usually back at once.
    package func visibleDisks() async -> [DiskID] {
        let limit = ContinuousClock.now + .seconds(1)
        while true {
            if let link, link.session.loss == nil { return link.inventory.items.map(\.disk.id) }
            let end = reconnectDeadline ?? limit
            reconnectDeadline = end
            guard ContinuousClock.now < min(end, limit), await pause(for: .milliseconds(20)) else { return [] }
        }
    }

    func initialize(_ id: DiskID, label: String, cluster: String, force: Bool) async throws -> SharedDiskStatus {
        let gate = gate(of: id)
        return try await initialization.run { () async throws in
            try await gate.run { () async throws in
                try await self.initializeAlone(id, label: label, cluster: cluster, force: force)
            }
        }
    }

    private func initializeAlone(_ id: DiskID, label: String, cluster: String, force: Bool) async throws -> SharedDiskStatus {
        let disk = try await rescan(id)
        if try await connected().volumes.values.contains(where: { $0.label == label && $0.disk.id != id }) {
            throw APIError(.refused, "Another volume already has the label \(label). Choose another label.", node: node)
        }
        _ = try await ClusterSharedVolume.initialize(disk, label: label, cluster: cluster, force: force)
        guard let status = try await surveyAgain().inventory.statuses.first(where: { $0.id == id }) else {
            throw APIError(.failed, "\(id) was initialized but is no longer visible.", node: node)
        }
        return status
    }

    /// The session to the SAN as SCSI sees it.
    package func transport() async throws -> any SCSITransport { try await connected().session }

    /// The disk itself, for whoever makes it a witness.
    package func disk(_ id: DiskID) async throws -> SharedDisk {
        guard let disk = try await surveyAgain().inventory.disk(id) else {
            throw APIError(.notFound, "\(node) sees no shared disk \(id). See: apus disk list", node: node)
        }
        return disk
    }

    /// As ``disk(_:)``, without looking again at every disk when this one was found before.
    package func knownDisk(_ id: DiskID) async throws -> SharedDisk {
        if let disk = try await connected().inventory.disk(id) { return disk }
        return try await disk(id)
    }

    /// The disk on the current session; nil if there is none. It neither logs in nor looks for new disks.
    package func connectedDisk(_ id: DiskID) -> SharedDisk? { link.flatMap { $0.session.loss == nil ? $0.inventory.disk(id) : nil } }

    /// The way through the data path with all that was found through it; nil with a fixed list of nodes.
    package func servedLink() async throws -> (session: any ServingSession, inventory: SharedDiskInventory)? {
        guard dataPath != nil else { return nil }
        let link = try await connected()
        return (link.session as? any ServingSession).map { ($0, link.inventory) }
    }

    /// How QEMU opens what a machine has on shared disks.
    ///
    /// - Parameters:
    ///   - user: Whom that QEMU runs as.
    ///   - images: Those that the cluster keeps.
    ///   - areCopied: Disks that are being moved are copied to their new volume while they are open.
    package func attachments(
        of machine: VirtualMachine, for user: MachineUser, images: [ImageName: LibraryImage], areCopied: Bool = false
    ) async throws -> (disks: [String: DiskAttachment], firmwareVariables: DiskAttachment?) {
        var exports = try exports(of: machine, images: images)
        if areCopied { for (disk, move) in machine.moves ?? [:] where !move.isDone { exports[disk]?.copy = move.extents } }
        // Variables that the firmware does not use are copied like a detached disk.
        if machine.definition.firmware != .uefi { exports[VirtualMachine.firmwareVariablesName]?.copy = nil }
        var attachments: [String: DiskAttachment] = [:]
        if let dataPath {
            if usesKernelDisks {
                let extents = exports.values.flatMap { $0.extents + ($0.copy ?? []) }
                for disk in Set(extents.map(\.disk)) { try await rescanIfNeeded(disk, for: extents) }
            }
            attachments = try await dataPath.open(exports, of: machine.definition.id, for: user.userID)
        } else {
            // Nothing grows there.
            for (name, export) in exports { attachments[name] = try await attachment(of: export.extents[0]) }
        }
        let variables = attachments.removeValue(forKey: VirtualMachine.firmwareVariablesName)
        return (attachments, variables)
    }

    private func exports(of machine: VirtualMachine, images: [ImageName: LibraryImage]) throws -> [String: DataPathExport] {
        var exports: [String: DataPathExport] = [:]
        for disk in machine.definition.disks {
            // All that a thin disk has is its image's.
            exports[disk.name] = DataPathExport(machine.extents(of: disk.name), byteCount: disk.isThin == true ? nil : disk.byteCount)
        }
        if let variables = machine.firmwareVariables { exports[VirtualMachine.firmwareVariablesName] = DataPathExport([variables]) }
        for name in Set((machine.definition.cdroms ?? []).compactMap(\.image)) {
            guard let image = images[name] else {
                throw APIError(
                    .refused,
                    "A CD-ROM drive of \(machine.name) uses the image \(name), which is no longer in the image library. "
                        + "Empty the drive: apus vm set \(machine.name) cdrom=empty", node: node)
            }
            exports[name.attachmentKey] = DataPathExport([image.extent], byteCount: image.wholeByteCount, isReadOnly: true)
        }
        return exports
    }

    /// Ends QEMU's access to a detached disk before its space is freed. `apus-diskd` already exports only the attached disks.
    package func revokeAccess(toDetachedDisk disk: String, of machine: UUID) async throws {
        try await (dataPath as? KernelDiskPath)?.removeDevice(of: disk, machine: machine)
    }

    /// No QEMU of the machine is here any more.
    package nonisolated func detached(_ machine: UUID) {
        do { try dataPath?.close(machine) } catch {
            logger.warning("failed to remove the disk exports of a VM", metadata: ["machine": "\(machine)", "reason": "\(error)"])
        }
    }

    /// See ``DiskPath/endCopies(of:)``.
    package func endCopies(of machine: UUID) async throws { try await dataPath?.endCopies(of: machine) }

    private func attachment(of extent: Extent) async throws -> DiskAttachment {
        let target = try sanTarget()
        let lun = try await volume(extent.disk).disk.lun
        return .iscsi(
            ISCSIAttachment(
                portal: target.portal, target: target.name, lun: Int(lun.rawValue), initiator: target.initiator,
                user: target.credentials?.user, secret: target.credentials?.secret, extent: extent))
    }

    // MARK: Ownership

    /// Reads from the disk who may run a machine.
    ///
    /// - Throws: Also when its slot has no record of it.
    package func readOwnership(_ slot: OwnershipSlot, of vm: UUID) async throws -> OwnershipRecord {
        guard let record = try await findOwnership(slot, of: vm) else {
            throw APIError(
                .refused, "Slot \(slot.index) of disk \(slot.disk) has no ownership record of this VM. The VM was deleted.", node: node)
        }
        return record
    }

    /// The same; nil when its slot has no record of it.
    package func findOwnership(_ slot: OwnershipSlot, of vm: UUID) async throws -> OwnershipRecord? {
        let record: OwnershipRecord?
        do { record = try await volume(slot.disk).readOwnership(slot) } catch VolumeError.disk(let error) where link?.session.loss != nil {
            logger.info("the SAN session failed while reading an ownership record, retrying", metadata: ["error": "\(error)"])
            record = try await volume(slot.disk).readOwnership(slot)
        }
        return record?.vmID == vm ? record : nil
    }

    /// The record that the configuration gives, into a slot that has none of this machine.
    ///
    /// - Returns: Nil when it is written; else the epoch that it has to exceed.
    func restoreOwnership(_ record: OwnershipRecord, in slot: OwnershipSlot) async throws -> UInt64? {
        try await volume(slot.disk).restore(record, in: slot)
    }

    func writeOwnership(_ record: OwnershipRecord, in slot: OwnershipSlot) async -> OwnershipWrite {
        do {
            try await volume(slot.disk).writeOwnership(slot, record)
            return .written
        } catch let error as OwnershipWriteError {
            switch error {
            case .notWritten(let reason): return .notWritten(reason)
            case .unknown(let reason): return .unknown(reason)
            }
        } catch {
            // The volume could not be reached, so nothing was sent.
            return .notWritten("\(error)")
        }
    }

    /// Writes a record so that no late write of an epoch in between can count any more: each epoch up to the new one is used up, which
    /// replaces both copies in turn.
    func outrank(_ current: OwnershipRecord, with record: OwnershipRecord, in slot: OwnershipSlot) async throws {
        for epoch in current.epoch + 1..<record.epoch {
            var step = record
            step.epoch = epoch
            // Refused when the late write has landed already; the next epoch outranks that too.
            _ = await writeOwnership(step, in: slot)
        }
        switch await writeOwnership(record, in: slot) {
        case .written: return
        case .notWritten(let reason), .unknown(let reason):
            throw APIError(.failed, "Failed to write the ownership record on disk \(slot.disk): \(reason)", node: node)
        }
    }

    /// Finds out what became of a write whose outcome is not known; see ``RecordAuthority``.
    func resolveOwnership(_ slot: OwnershipSlot, of vm: UUID) async throws -> OwnershipRecord {
        guard let record = try await volume(slot.disk).resolveAmbiguousWrite(slot), record.vmID == vm else {
            throw APIError(
                .refused, "Slot \(slot.index) of disk \(slot.disk) has no ownership record of this VM. The VM was deleted.", node: node)
        }
        return record
    }
}
