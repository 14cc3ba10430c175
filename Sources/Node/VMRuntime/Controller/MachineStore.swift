import ClusterModel
import ClusterRules
import DurableFiles
import Foundation
import NodeHost

/// What this node remembers of a machine across restarts. Who may run it is not here: that stands on the shared disk.
package struct StoredMachine: Codable, Hashable, Sendable {
    package var machine: VirtualMachine {
        didSet {
            replicaBaseline?.follow(machine)
            backupBaseline?.follow(machine)
            if !machine.isIncomplete { importing = nil }
        }
    }
    /// A cache of the desired state in the log.
    package var shouldRun: Bool {
        didSet {
            isConfirmed = nil
            if shouldRun { awaitsPlacement = nil }
        }
    }
    /// True once the log has had the value of ``shouldRun``. Until then, it is a local change that the node must report.
    var isConfirmed: Bool?
    /// The epoch under which its QEMU was started or received here. nil until the first start, or if the state file was lost; then
    /// the next record that names this node says it.
    package var epoch: UInt64?
    /// The last epoch in which this node proposed to pass the VM on without a migration. The guest must not start in that epoch.
    var releasedEpoch: UInt64?
    /// Set while it is being received.
    var incoming: IncomingMigration?
    /// Which migration brought it here last. Its source may still have some of the memory.
    var arrived: IncomingMigration?
    /// Set while this node hands it over; the shared disk says whether it did.
    package var outgoing: UUID?
    /// Where it is handed over to.
    var destination: NodeName?
    /// What was asked for and when, so that the history can tell of a migration whose service died.
    var order: MigrationOrder?
    var orderedAt: Date?
    /// Its guest shut down because the node is drained, and is started when that takes machines again. nil for not.
    var awaitsNode: Bool?
    /// True for a new VM whose first start selects the best node.
    var awaitsPlacement: Bool?
    /// How the disks differed from the replica when the VM was last stopped; nil if that is unknown.
    package var replicaBaseline: ChangeBaseline?
    /// How the disks differed from their backups when the VM was last stopped; nil if that is unknown.
    package var backupBaseline: ChangeBaseline?
    /// The folder that it is being backed up to. nil for none.
    package var backup: String?
    /// Set while it moves to or from another site.
    package var siteMove: StoredSiteMove?
    /// Set while an import fills the disks of the incomplete VM.
    package var importing: ImportReservation?
    /// The shutdown and thaw requests that the guest has not completed.
    var guestRequests: GuestRequests?
    /// The part of its maximum that a running VM with dynamic memory is not assigned; nil for none. Hot-add does not change it.
    var balloonMiB: Int?
    /// True while the guest is paused because it exceeds its assigned size.
    var lacksMemory: Bool?
    /// The host devices of its last QEMU on this node. The VM holds them only while that process exists.
    var devices: [MappedDevice]?

    struct IncomingMigration: Codable, Hashable, Sendable {
        var migration: UUID
        var source: NodeName
        /// The source's epoch; ours must be higher.
        var epoch: UInt64
    }
}

/// One JSON file a machine, replaced as a whole and synced, so that a crash leaves the old or the new one.
struct MachineStore: Sendable {
    let folder: URL
    let handovers: HandoverRecords

    init(stateFolder: String, runtimeFolder: String) throws {
        folder = URL(filePath: stateFolder).appending(path: "machines")
        handovers = HandoverRecords(runtimeFolder: runtimeFolder)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    }

    /// Every machine that can be read; the others with the reason.
    func load() throws -> (machines: [StoredMachine], unreadable: [(file: String, reason: String)]) {
        var machines: [StoredMachine] = []
        var unreadable: [(file: String, reason: String)] = []
        for file in try FileManager.default.contentsOfDirectory(at: folder, includingPropertiesForKeys: nil)
        where file.pathExtension == "json" {
            do {
                var stored = try JSONDecoder().decode(StoredMachine.self, from: Data(contentsOf: file))
                if let epoch = try handovers.epoch(of: stored.machine.definition.id) {
                    stored.releasedEpoch = max(epoch, stored.releasedEpoch ?? 0)
                }
                machines.append(stored)
            } catch {
                unreadable.append((file.path, "\(error)"))
            }
        }
        return (machines.sorted { $0.machine.name < $1.machine.name }, unreadable)
    }

    func save(_ stored: StoredMachine) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
        try DurableFile.replace(file(of: stored.machine.name).path, with: [UInt8](encoder.encode(stored)))
    }

    func remove(_ name: VMName) throws {
        let file = file(of: name)
        guard FileManager.default.fileExists(atPath: file.path) else { return }
        try FileManager.default.removeItem(at: file)
    }

    private func file(of name: VMName) -> URL { folder.appending(path: "\(name).json") }
}
