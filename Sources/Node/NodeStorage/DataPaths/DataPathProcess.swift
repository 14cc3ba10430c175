import ClusterAPI
import ClusterModel
import DataPath
import Executors
import Foundation
import Logging
import NodeHost
import QEMU
import SCSI
import Synchronization

extension DataPathSession: ServingSession {
    /// Not of all iSCSI targets, and this path goes to any.
    package var keepsRegistrations: Bool { false }
    package func quiesce(_ extents: [Extent], at lun: LogicalUnitNumber) async throws(SCSITransportError) { try await quiesce(extents) }
}

/// One `apus-diskd` of this node: started when it does not run, and left running when this service ends.
package struct DataPathProcess: DiskPath {
    let folder: DataPathFolder
    private let program: String
    private let arguments: [String]
    private let targetName: String
    /// Whether thick disks pass on discards. That is the case if the storage reserves no space for them.
    private var passesDiscards = false
    private let changes = DataPathChanges()
    private let logger: Logger

    package init(_ san: SANConfiguration, node: NodeName, runtime: String, host: HostCapabilities, logger: Logger) throws {
        folder = DataPathFolder(runtime: runtime)
        program = try DetachedProgram.path(besideThisOne: "apus-diskd")
        targetName = "\(san.target) at \(san.portal)"
        var arguments = [
            "--folder", folder.path, "--portal", san.portal, "--target", san.target, "--initiator", san.initiator, "--identity",
            Self.identitySeed(of: node), "--machine-user", "\(host.machineUser.userID)", "--machine-ids", "\(host.users.range)",
        ]
        if let user = san.user, let file = san.secretFile { arguments += ["--user", user, "--secret-file", file] }
        self.arguments = arguments
        self.logger = logger
    }

    /// The process of a backend disk, which ``DataPathFolder/backendFile`` describes.
    init(backendIn folder: DataPathFolder, _ backend: DiskBackend, host: HostCapabilities, logger: Logger) throws {
        self.folder = folder
        program = try DetachedProgram.path(besideThisOne: "apus-diskd")
        targetName = backend.location
        passesDiscards = backend.rbd != nil
        arguments = [
            "--folder", folder.path, "--backend", folder.backendFile, "--machine-user", "\(host.machineUser.userID)", "--machine-ids",
            "\(host.users.range)",
        ]
        self.logger = logger
    }

    /// The session that the data path has, after starting it if need be.
    /// The text from which `apus-diskd` derives the ID of its iSCSI session.
    static func identitySeed(of node: NodeName) -> String { "apus-diskd on \(node)" }

    package func connect() async throws -> any ServingSession {
        if let running = DetachedProgram.running(record: folder.processRecord) {
            // Machines wait for their disks meanwhile.
            if running.isOutdated || !running.wasStarted(with: arguments) {
                logger.notice("restarting the data path: its version or the SAN settings in node.yaml changed")
                await running.end()
                try start()
            }
        } else {
            try start()
        }
        do throws(DataPathError) {
            return try await retry(within: .seconds(5), every: .milliseconds(10)) { () async throws(DataPathError) in
                try await DataPathSession.open(folder, name: targetName, within: .seconds(5)) { [changes] in changes.note($0) }
            } if: {
                // It has just been started, and does not listen yet.
                if case .socket = $0 { DetachedProgram.running(record: folder.processRecord) != nil } else { false }
            }
        } catch { throw APIError(.unreachable, "\(error) See \(folder.log).") }
    }

    /// What the data path told last, some seconds ago at most while it runs; nil before it told anything.
    package var status: DataPathStatus? { changes.status }
    package func tell(_ listener: @escaping @Sendable () -> Void) { changes.tell(listener) }

    package func open(_ exports: [String: DataPathExport], of machine: UUID, for user: UInt32) throws -> [String: DiskAttachment] {
        try folder.export(exports.mapValues { $0.open(to: user) }, of: machine)
        return exports.keys.reduce(into: [:]) {
            $0[$1] = .nbd(
                socket: folder.machineSocket, export: DataPathFolder.exportName(machine, disk: $1), passesDiscards: passesDiscards)
        }
    }
    package func close(_ machine: UUID) throws { try folder.removeExports(of: machine) }
    /// A copy ends with the connection of its QEMU.
    package func endCopies(of machine: UUID) throws { try close(machine) }
    /// It holds back what machines ask for until it is admitted, and drops what they may not ask for any more.
    package func awaitSilence(besides: Set<UUID>, at: [LogicalUnitNumber], within: Duration) -> [LogicalUnitNumber: String] { [:] }

    private func start() throws {
        try folder.create()
        try DetachedProgram.start(program, arguments, log: folder.log, record: folder.processRecord)
        logger.notice("the data path was started", metadata: ["program": "\(program)", "target": "\(targetName)"])
    }
}

/// What the data path told last, over all its sessions.
final class DataPathChanges: Sendable {
    private struct State {
        var status: DataPathStatus?
        var listener: (@Sendable () -> Void)?
    }
    private let state = Mutex(State())

    var status: DataPathStatus? { state.withLock { $0.status } }
    func tell(_ listener: @escaping @Sendable () -> Void) { state.withLock { $0.listener = listener } }

    func note(_ status: DataPathStatus) {
        let listener = state.withLock { state -> (@Sendable () -> Void)? in
            let wasFenced = state.status?.isNodeFenced ?? false
            state.status = status
            return wasFenced != status.isNodeFenced ? state.listener : nil
        }
        listener?()
    }
}
