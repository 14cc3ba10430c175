import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

@testable import ClusterTesting

extension StormCall {
    var hasOwnBackups: Bool { storm.backups.contains { $0.vm == vm.name } }

    /// Restores a backup over the VM. After a success, the disks must have the step of the backup and no earlier snapshot.
    func restoreInPlace() async throws {
        let backup = pick(storm.backups.filter { $0.vm == vm.name })
        let steps: ClosedRange<Int> = backup.step...backup.step + 2
        let oldSnapshots = snapshots
        vm.allow([.stops, .starts, .reboots])
        vm.allowRevert(to: steps)
        guard try await apus("backup restore \(vm) --id \(backup.id) --in-place --yes \(pick(["", "--stopped"]))") else {
            // The owner can still be working, and a failed exchange keeps the staging VM.
            storm.cleanups.append { [self] in
                try await storm.waitForTasks { $0.title.hasSuffix("in place") }
                try await storm.purgeUnmodeledVM("\(vm)-restore")
            }
            return
        }
        for name in oldSnapshots { vm.snapshots[name]?.wasRemoved = true }
        afterRound { [self] in
            // A revert resets the observed steps.
            guard storm.statuses[vm.name] != nil, storm.calls["revert"]?.vm !== vm else { return }
            let observed: Set<Int> = vm.stepsSinceRevert ?? []
            if steps.contains(vm.steps.lowerBound) || !observed.isDisjoint(with: steps) { return }
            throw Unexpected("The in-place restore succeeded, but \(vm) did not return to step \(backup.step).")
        }
    }

    /// Verifies and deletes a backup to files. It is complete if its definition exists, even if the command failed.
    func verifyFileBackup(in directory: String) throws {
        if succeeded || FileManager.default.fileExists(atPath: "\(directory)/\(vm).yaml") {
            var disks: [String: Data] = [:]
            for file in try FileManager.default.contentsOfDirectory(atPath: directory) where file.hasSuffix(".img") {
                disks[String(file.trimmingPrefix("\(vm)-").dropLast(4))] = try Data(contentsOf: URL(filePath: "\(directory)/\(file)"))
            }
            try vm.disks.verify(disks, of: "the file backup of \(vm)", steps: vm.steps(since: startedAt))
            storm.statistics.verified["file backups", default: 0] += 1
        }
        if FileManager.default.fileExists(atPath: directory) { try FileManager.default.removeItem(atPath: directory) }
    }

    /// Waits for the end of the plan's run, and reads the VM's new backups with restic.
    func verifyRepositoryBackups() async throws {
        let client = try storm.sites.hq.client()
        try await storm.wait(for: "the backup plan") {
            try await client.call(Endpoints.backupPlans).compactMap(\.run).filter { $0.endedAt == nil }.map { "\($0)" }
        }
        let known = storm.backups.map(\.id)
        let backups = try await client.call(Endpoints.keptBackups, vm.name).filter { !known.contains($0.id) }
        if succeeded, backups.isEmpty, !vm.presence.mayBeRemoved { throw Unexpected("The run succeeded, but \(vm) has no new backup.") }
        let key = try await storm.sites.hq.apus("backup key")
        for backup in backups {
            var disks: [String: Data] = [:]
            for disk in ["root", "data"] {
                let file = storm.directory + "/disk.raw"
                let script =
                    "restic -r \(storm.repository) --no-lock --no-cache dump --archive tar \(backup.id) /\(disk) | tar -xO >\(file)"
                let result = try await storm.lab.client.exec(["env", "RESTIC_PASSWORD=\(key)", "bash", "-o", "pipefail", "-c", script])
                guard result.isSuccess else { throw Unexpected("Cannot read backup \(backup.summary): \(result.errors)") }
                disks[disk] = try Data(contentsOf: URL(filePath: file))
            }
            // The plan also runs by its schedule, once a day.
            let step = try vm.disks.verify(disks, of: "backup \(backup.summary)", steps: vm.steps(since: min(startedAt, backup.date)))
            storm.backups.append(.init(id: backup.id, vm: vm.name, disks: vm.disks, step: step))
            storm.statistics.verified["repository backups", default: 0] += 1
        }
    }
}

extension OperationStorm {
    /// Whether an in-place restore can undo other changes of this round to a VM.
    func isRestoringInPlace(_ vm: VMModel) -> Bool { calls["restore-in-place"]?.vm === vm }

    /// Verifies all recovery points. No cycle may run meanwhile, because a new point replaces the previous one.
    func verifyRecoveryPoints(of vm: VMModel) async throws {
        for point in try await sites.dr.client().call(Endpoints.recoveryPoints, vm.name) {
            try await verifyRecoveryPoint(point.id, of: vm, capturedAfter: point.capturedAt - Self.timestampTolerance)
        }
    }

    /// Verifies the newest recovery point, which the background replication has created.
    func verifyNewestRecoveryPoint(of vm: VMModel) async throws {
        guard let date = try await sites.dr.client().call(Endpoints.recoveryPoints, vm.name).map(\.capturedAt).max() else {
            throw Unexpected("\(vm) has no recovery point.")
        }
        try await verifyRecoveryPoint(of: vm, capturedAfter: date - Self.timestampTolerance)
    }

    /// Runs a test failover to a recovery point, by default the newest, and verifies the disks of the copy.
    func verifyRecoveryPoint(_ point: UUID? = nil, of vm: VMModel, capturedAfter date: Date) async throws {
        let client = try sites.dr.client()
        try await sites.dr.apus("replica test \(vm)" + (point.map { " --point \($0)" } ?? ""))
        let copy = VMModel("\(vm)-test", disks: vm.disks, in: sites.dr.lab) { vm.steps(since: date) }
        try await sites.dr.apus("vm pause \(copy)")
        try vm.observe()
        try copy.observe()
        let reader = VolumeReader(lab: sites.dr.lab, volumes: try await client.disks(), directory: directory)
        let disks = try await reader.disks(of: try await client.machine(copy.name).machine)
        try vm.disks.verify(disks, of: "the recovery point of \(vm)", steps: copy.steps)
        try await sites.dr.apus("replica test \(vm) --stop")
        statistics.verified["recovery points", default: 0] += 1
    }

    /// The seconds by which the timestamp of a recovery point can follow its capture on a busy host.
    private static let timestampTolerance = 10.0
}
