import ClusterAPI
import ClusterModel
import ClusterRules
import Executors
import Foundation
import Logging
import NodeContext
import Restic

/// The search for backups in all repositories that the cluster knows.
extension BackupCatalog {
    /// All backups, newest first. Backups that are dated in the future come last.
    ///
    /// - Returns: The backups, and the error of each repository that could not be read.
    package func allBackups(in state: ClusterState) async throws(APIError) -> (found: [FoundBackup], problems: [APIError]) {
        guard let backups = state.backups else {
            throw error(.notFound, "The cluster has no backup repository. See: apus backup add --help")
        }
        let listings = await backups.locations.mapAtOnce { location in
            await Result { () async throws in
                let (repository, damaged) = (try await self.repository(at: location), backups.damagedBackups(in: location))
                return try await repository.backups().map {
                    FoundBackup(repository: repository, backup: $0, isDamaged: damaged.contains($0.id))
                }
            }
        }
        var (found, problems): ([FoundBackup], [APIError]) = ([], [])
        for (location, listing) in listings.sorted(by: { $0.key < $1.key }) {
            do { found += try listing.get() } catch { problems.append(translate(error, while: "Listing the backups in \(location)")) }
        }
        let now = WallTime(Date())
        func rank(_ one: FoundBackup) -> (Int, Date, Int) {
            (WallTime(one.backup.date).isAhead(of: now) ? 0 : 1, one.backup.date, one.isDamaged ? 0 : 1)
        }
        return (found.sorted { rank($0) > rank($1) }, problems)
    }

    /// The backups of all VMs that have or had a name, newest first.
    ///
    /// A repository that cannot be read is skipped with a warning if another one has backups: its loss can be the reason for the restore.
    package func backups(named name: VMName, or id: UUID? = nil, in state: ClusterState) async throws(APIError) -> [FoundBackup] {
        let (all, problems) = try await allBackups(in: state)
        let ids = state.machineIDs(named: name).union(id.map { [$0] } ?? [])
        let own = all.filter { $0.backup.machine == name || ids.contains($0.backup.machineID) }
        if own.isEmpty, let problem = problems.first { throw problem }
        for problem in problems { recordCondition(name, "Newer backups of \(name) may be missing from the list. \(problem.message)") }
        var truncated: Set<String> = []
        for same in Dictionary(grouping: own, by: \.repository.location).values {
            truncated.formUnion(await truncatedBackups(among: same.map(\.backup), in: same[0].repository))
        }
        return own.filter { !truncated.contains($0.backup.id) }
    }

    /// The backup that a selection means. It is complete, and not known to be damaged unless it was selected by its ID.
    package func backup(_ selection: BackupSelection, in state: ClusterState) async throws(APIError) -> FoundBackup {
        let name = selection.machine
        if let id = selection.id, id.count < 8 || !id.allSatisfy(\.isHexDigit) {
            throw error(.invalid, "\"\(id)\" is not a backup ID. Specify at least 8 hexadecimal digits. See: apus backup list \(name)")
        }
        let found = try await backups(named: name, or: selection.machineID, in: state).filter { one in
            one.backup.date <= selection.at ?? .distantFuture && one.backup.id.hasPrefix(selection.id?.lowercased() ?? "")
        }
        var machine = selection.machineID
        if selection.id == nil, machine == nil {
            switch BackupSubject(name, among: found.map { ($0.backup.machineID, $0.backup.machine) }, in: state) {
            case .none: break
            case .machine(let id): machine = id
            case .ambiguous(let ids): throw ambiguity(of: name, ids.compactMap { id in found.first { $0.backup.machineID == id } }, state)
            }
        }
        let own = found.filter { machine == nil || $0.backup.machineID == machine }
        guard let chosen = try await firstComplete(of: own) else {
            let which =
                (selection.id.map { " with the ID \($0)" } ?? "")
                + (selection.at.map { " from \($0.formatted(.iso8601)) or earlier" } ?? "")
            throw error(.notFound, "There is no backup of \(name)\(which). See: apus backup list \(name)")
        }
        guard !chosen.isDamaged || selection.id != nil else {
            let other = own.first { !$0.isDamaged }.map { "The newest intact backup is \($0.kept.summary). Select it with --id." }
            throw error(.refused, "The backup \(chosen.kept.summary) is damaged. \(other ?? "There is no intact backup.")")
        }
        // A recovery drill has VMs with the same UUIDs, and can write to the same repository.
        let cluster = state.identity?.id
        if selection.id == nil, chosen.backup.cluster ?? cluster != cluster, let ours = own.first(where: { $0.backup.cluster == cluster }) {
            throw error(
                .refused,
                "Another cluster created the newest backup, \(chosen.kept.summary). "
                    + "The newest backup of this cluster is \(ours.kept.summary). Select one with --id.")
        }
        return chosen
    }

    /// The first backup that is not truncated. A damaged backup is not examined.
    package func firstComplete(of backups: [FoundBackup]) async throws(APIError) -> FoundBackup? {
        for one in backups {
            do {
                if one.isDamaged { return one }
                if try await isComplete(one.backup, in: one.repository) { return one }
            } catch { throw translate(error, while: "Reading the backup \(one.kept.summary)") }
        }
        return nil
    }

    /// The IDs of the truncated backups that are newer than the newest complete backup of their VM.
    package func truncatedBackups(among backups: [ResticRepository.Backup], in repository: ResticRepository) async -> Set<String> {
        var truncated: Set<String> = []
        for own in Dictionary(grouping: backups, by: \.machineID).values {
            for backup in own.sorted(by: { $0.date > $1.date }) {
                do {
                    if try await isComplete(backup, in: repository) { break }
                    truncated.insert(backup.id)
                } catch {
                    // It stays listed. The repository check names it, and a restore fails with this error.
                    logger.warning("cannot read a backup", metadata: ["backup": "\(backup.id.prefix(8))", "error": "\(error)"])
                    break
                }
            }
        }
        return truncated
    }

    /// A backup that its node has reported as successful needs no proof from the repository.
    private func isComplete(_ backup: ResticRepository.Backup, in repository: ResticRepository) async throws -> Bool {
        let machine = await registry.state?.machines[backup.machine]
        if machine?.machine.definition.id == backup.machineID, let madeAt = machine?.backups?[backup.plan]?.madeAt,
            madeAt.rawValue / 1_000 == WallTime(backup.date).rawValue / 1_000
        {
            return true
        }
        return try await repository.isComplete(backup)
    }

    private func ambiguity(of name: VMName, _ newest: [FoundBackup], _ state: ClusterState) -> APIError {
        let lines = newest.map { one in
            let id = one.backup.machineID
            let existing = state.machines.values.first { $0.machine.definition.id == id }.map { "exists as \($0.name)" }
            let fate = existing ?? state.knownMachines.first { $0.id == id }.map { "deleted as \($0.name)" } ?? "not in the cluster"
            let last = state.machines[name] == nil && state.lastHolder(of: name) == id ? ", had this name last" : ""
            return "\n  --uuid \(id.uuidString.lowercased())  \(fate)\(last); newest backup \(one.kept.summary)"
        }
        return error(
            .refused, "The name \(name) does not identify one VM. Select the VM with --uuid, or a backup with --id:" + lines.joined())
    }
}

extension BackupCatalog {
    /// The newest readable configuration of the lost cluster in a repository, and the plan that wrote it.
    package func formerConfiguration(
        _ request: RecoverClusterRequest, besides own: UUID
    ) async throws(APIError) -> (file: ClusterBackupFile, plan: BackupPlanName) {
        let repository = try await repository(at: request.location)
        var newest: [(file: ClusterBackupFile, plan: BackupPlanName)] = []
        do {
            let documents = try await repository.contents().documents.filter { $0.kind == .configuration && $0.subject != own }
            for document in documents.reversed() where !newest.contains(where: { $0.file.configuration.cluster.id == document.subject }) {
                do {
                    newest.append(
                        (try ClusterBackupFile(String(decoding: try await repository.read(document), as: UTF8.self)), document.plan))
                } catch {
                    try Task.checkCancellation()
                    // The recovery reports the date of the older configuration that it uses.
                    logger.warning(
                        "cannot read a configuration backup", metadata: ["backup": "\(document.id.prefix(8))", "error": "\(error)"])
                }
            }
        } catch { throw translate(error, while: "Reading \(request.location)") }
        let wanted = request.cluster?.lowercased()
        let matching = newest.filter { one in
            let cluster = one.file.configuration.cluster
            return wanted == nil || wanted == cluster.name.rawValue.lowercased() || wanted == cluster.id.uuidString.lowercased()
        }
        if let only = matching.first, matching.count == 1 { return only }
        guard !newest.isEmpty else {
            throw error(
                .notFound,
                "\(request.location) has no readable configuration of another cluster. Restore VMs with: "
                    + "apus backup restore NAME")
        }
        let choices = newest.map { one in
            let cluster = one.file.configuration.cluster
            return
                "\n  --cluster \(cluster.id.uuidString.lowercased())  \(cluster.name), last backup \(one.file.madeAt.formatted(.iso8601))"
        }
        throw error(.refused, "Select one of the clusters that have backups in \(request.location):" + choices.joined())
    }
}
