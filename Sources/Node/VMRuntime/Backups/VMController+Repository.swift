import ClusterAPI
import ClusterModel
import DiskImages
import Executors
import Foundation
import Logging
import MachineRules
import Membership
import NBD
import NodeContext
import NodeStorage
import QEMU
import Restic
import VMDefinitions

/// Backups by a plan: into a repository, which takes only what has changed.
extension VMController {
    /// - Parameter repository: That of the plan.
    func backUp(by plan: BackupPlanName, to repository: ResticRepository) async throws(APIError) {
        _ = try await backUp(to: repository.location, by: plan) { (progress) async throws(APIError) in
            let outcome = await Result { () async throws(APIError) in try await self.add(to: repository, by: plan, progress) }
            await self.record(outcome, by: plan)
            _ = try outcome.get()
            return MachineBackup(node: self.node, definition: repository.location, images: [:])
        }
    }

    private struct Made: Sendable {
        /// When the machine was as the backup has it.
        var date: Date
        /// As of ``BackupRecord/unfrozen``.
        var unfrozen: String?
    }

    /// Tells the cluster, whoever leads it by now, what is certain: that there is a backup, or that somebody did not want it. After anything else whoever
    /// leads tries again, perhaps on another node.
    private func record(_ outcome: Result<Made, APIError>, by plan: BackupPlanName) async {
        let change: BackupChange
        switch outcome {
        case .success(let made):
            change = .recordBackup(plan: plan, machine: name, madeAt: WallTime(made.date), problem: nil, unfrozen: made.unfrozen)
        case .failure(let problem):
            guard copies.backups.last?.cancelledBy != nil else { return }
            change = .recordBackup(plan: plan, machine: name, madeAt: nil, problem: explain(problem).message)
        }
        // In a task of its own: one that was cancelled orders nothing any more.
        let task = Task<Void, Never> { await self.order(.changeBackups(change: change)) }
        await task.value
    }

    /// Again and again for half a minute: there may be no quorum, or another node is just taking the lead.
    private func order(_ command: ClusterCommand) async {
        for _ in 0..<10 {
            switch await registry.order(command) {
            case .applied: return
            case .rejected(let reason): return log("failed to record a backup in the configuration", APIError(.refused, reason))
            case .notTaken, .unknown: await pause(for: .seconds(3))
            }
        }
    }

    private func add(to repository: ResticRepository, by plan: BackupPlanName, _ progress: DiskProgress) async throws(APIError) -> Made {
        try await withOperationLock(for: .copy) { () async throws(APIError) in
            guard !isMigrating else { throw error(.refused, "\(name) is being migrated. Back it up after the migration.") }
            copies.progress = progress
            defer { copies.progress = nil }
            let machine = local?.machine ?? stored.machine
            var definition = machine.definition
            // What was in its CD-ROM drives belongs to the cluster and not to the machine.
            definition.cdroms = definition.cdroms?.map { _ in CDROMDrive(image: nil) }
            progress.begin(total: definition.disks.reduce(0) { $0 + $1.byteCount })
            let place = configuration.directories.runtime + "/backups/" + definition.id.uuidString
            let text = VMDefinitionFile.yaml(of: definition)
            do {
                try FileManager.default.createDirectory(
                    atPath: configuration.directories.runtime + "/backups", withIntermediateDirectories: true)
                let last = try await parentBackup(of: definition.id, in: repository, at: place)
                // A plan has a family of its own: another one may write into another repository, and its last backup is another one.
                let family = "backup.\(plan)."
                let notes = LocalMachine.ChangeNotes(last: last?.bitmap, next: family + UUID().uuidString, family: family)
                let add = { @Sendable [definition, logger, storage] (disks: [String: NBDReader], unfrozen: String?) async throws in
                    let date = Date()
                    var variables: [UInt8]?
                    if let extent = machine.firmwareVariables {
                        variables = try await storage.bytes(of: [extent]).read(at: 0, count: Int(extent.byteCount))
                    }
                    let count = try await repository.add(
                        disks, after: last, bitmap: notes.next, definition: text, variables: variables, of: definition, asOf: date,
                        by: plan, at: place
                    ) { progress.advance(to: $0) }
                    logger.info(
                        "backup completed", metadata: ["vm": "\(definition.name)", "plan": "\(plan)", "read": "\(count >> 20) MiB"])
                    return Made(date: date, unfrozen: unfrozen)
                }
                guard let local, !definition.disks.isEmpty else { return try await showing(machine, at: place) { try await add($0, nil) } }
                let made = try await yielding { () async throws in try await showing(local, notes, add) }
                guard let made else { throw error(.refused, "\(name) was powered off while its disks were being copied.") }
                return made
            } catch { throw translate(error, while: "Backing up \(name)") }
        }
    }

    /// The backup that the next one is compared with; nil if the disks must be read and stored completely.
    ///
    /// Truncated backups are declared void here, so that only the newest backup of a VM is ever unproven.
    private func parentBackup(of id: UUID, in repository: ResticRepository, at place: String) async throws -> ResticRepository.Backup? {
        let now = WallTime(Date())
        let backups = try await repository.backups(of: id).filter { !WallTime($0.date).isAhead(of: now) }
        let truncated = await catalog.truncatedBackups(among: backups, in: repository)
        for backup in truncated { try await repository.declareVoid(backup, of: id, at: place) }
        let damaged = await registry.state?.backups?.damagedBackups(in: repository.location) ?? []
        return backups.last { !truncated.contains($0.id) }.flatMap { damaged.contains($0.id) ? nil : $0 }
    }

    /// The disks of a machine that is stopped.
    private func showing<Result: Sendable>(
        _ machine: VirtualMachine, at place: String, _ body: @escaping @Sendable ([String: NBDReader]) async throws -> Result
    ) async throws -> Result {
        let storage = storage
        @Sendable func show(_ left: ArraySlice<VMDisk>, _ readers: [String: NBDReader]) async throws -> Result {
            guard let disk = left.first else { return try await body(readers) }
            let (socket, extents) = ("\(place).\(readers.count)", machine.extents(of: disk.name))
            let next = { @Sendable () async throws in
                try await show(left.dropFirst(), readers.merging([disk.name: try await NBDReader.open(socket, user: 0)]) { $1 })
            }
            if disk.isThin == true { return try await ThinImage(in: storage.bytes(of: extents)).serve(at: socket, next) }
            return try await ImageSocket.serve(storage.bytes(of: extents, byteCount: disk.byteCount), at: socket, for: 0, next)
        }
        return try await show(machine.definition.disks[...], [:])
    }

    /// Those of one that runs, as they are at this moment.
    private func showing<Result: Sendable>(
        _ local: LocalMachine, _ notes: LocalMachine.ChangeNotes,
        _ body: @escaping @Sendable ([String: NBDReader], _ unfrozen: String?) async throws -> Result
    ) async throws -> Result {
        let disks = local.machine.definition.disks
        var rooms: [String: SpareRoom] = [:]
        for disk in disks { rooms[disk.name] = try await SpareRoom(in: configuration.directories.state, byteCount: disk.byteCount) }
        return try await local.serving(rooms) { targets in
            try await local.showDisks(keepingOld: targets, noting: notes) { socket, unfrozen in
                var readers: [String: NBDReader] = [:]
                for disk in disks {
                    readers[disk.name] = try await NBDReader.open(
                        socket, export: disk.name, user: local.process.user.userID, bitmap: notes.last)
                }
                return try await body(readers, unfrozen)
            }
        }
    }
}

extension NBDReader {
    /// Waits on a thread of its own: the other end may be this very process.
    fileprivate static func open(_ socket: String, export: String = "", user: uid_t, bitmap: String? = nil) async throws -> NBDReader {
        try await FileCalls(about: socket).run(within: .seconds(60)) {
            try NBDReader(path: socket, export: export, user: user, bitmap: bitmap)
        }
    }
}
