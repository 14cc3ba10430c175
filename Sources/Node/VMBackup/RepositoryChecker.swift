import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeContext
import NodeStorage
import Restic

/// Checks repositories and records the results in the configuration.
actor RepositoryChecker: NodeComponent {
    nonisolated let environment: NodeEnvironment
    /// The running checks, by location.
    private var active: [String: ClusterTask] = [:]
    /// The most recent finished checks, oldest first.
    private var finished: [ClusterTask] = []

    init(environment: NodeEnvironment) { self.environment = environment }

    /// The running and recent checks, for the task list.
    var tasks: [ClusterTask] { Array(active.values) + finished }

    /// - Throws: If the result could not be recorded. A check that could not run is recorded as failed.
    func check(_ request: CheckRepositoryRequest) async throws(APIError) {
        let location = request.location
        guard active[location] == nil else { throw error(.busy, "\(node) is already checking \(location).") }
        active[location] = ClusterTask(
            id: UUID(), kind: .change, subject: location, node: node, title: "Checking the repository \(location)", startedAt: Date(),
            requestedBy: Requester.name)
        do {
            let check = try await checkAndRecord(request)
            let isDamaged = !check.damaged.isEmpty || !check.damagedPacks.isEmpty
            finish(location, problem: check.problem ?? (isDamaged ? "The repository contains damaged data. See: apus backup list" : nil))
        } catch {
            finish(location, problem: error.message)
            throw error
        }
    }

    private func finish(_ location: String, problem: String?) {
        guard var task = active.removeValue(forKey: location) else { return }
        task.endedAt = Date()
        task.outcome = problem == nil ? .done : Task.isCancelled ? .cancelled : .failed
        task.problem = problem
        finished = finished.suffix(19) + [task]
    }

    private func checkAndRecord(_ request: CheckRepositoryRequest) async throws(APIError) -> RepositoryCheck {
        let location = request.location
        let last = await registry.state?.backups?.repositories?[location]?.check
        var check: RepositoryCheck
        do { check = try await run(request, after: last) } catch {
            if Task.isCancelled { throw translate(CancellationError(), while: "Checking \(location)") }
            // Earlier findings stay valid.
            check = last ?? RepositoryCheck(at: WallTime(Date()))
            (check.at, check.problem) = (WallTime(Date()), "The check did not complete. \(error)")
        }
        do {
            try await registry.settle(.changeBackups(change: .recordCheck(location: location, check: check)), requestedBy: Requester.name) {
                [check] in
                $0.backups?.repositories?[location]?.check == check
            }
        } catch { throw translate(error, while: "Recording the check of \(location)") }
        return check
    }

    private func noteProgress(of location: String, readMiB: Int) { active[location]?.step = "\(readMiB) MiB read" }

    private func run(_ request: CheckRepositoryRequest, after last: RepositoryCheck?) async throws -> RepositoryCheck {
        let repository = try await BackupCatalog(environment: environment).identifiedRepository(at: request.location)
        if let ids = request.forget {
            let needed = await registry.state?.neededBackups(in: request.location) ?? []
            try await repository.forget(ids.filter { !needed.contains($0) })
        }
        let part = request.readsAllData == true ? nil : RepositoryCheck.nextPart(after: last, packCount: try await repository.packCount())
        let damage = try await repository.check(
            part: part ?? 1, of: part == nil ? 1 : RepositoryCheck.partCount, knownDamage: part == nil ? [] : Set(last?.damagedPacks ?? []),
            repairs: await registry.state?.isRead(request.location) != true,
            scratch: configuration.directories.state + "/repair-\(UUID().uuidString)"
        ) { await self.noteProgress(of: request.location, readMiB: $0) }
        var check = RepositoryCheck(at: WallTime(Date()), part: part, problem: damage.repairProblem)
        check.damagedPacks = Array(damage.packs.sorted().prefix(RepositoryCheck.mostDamaged))
        guard !damage.snapshots.isEmpty else { return check }
        let contents = try await repository.contents()
        let all =
            contents.backups.map { DamagedBackup(id: $0.id, machine: $0.machine, madeAt: WallTime($0.date)) }
            + contents.documents.map { DamagedBackup(id: $0.id, machine: nil, madeAt: WallTime($0.date)) }
        check.damaged = Array(
            all.filter { damage.snapshots.contains($0.id) }.sorted { $0.madeAt > $1.madeAt }.prefix(RepositoryCheck.mostDamaged))
        return check
    }
}
