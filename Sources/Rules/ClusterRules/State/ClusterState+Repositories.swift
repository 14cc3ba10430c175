import ClusterModel
import Foundation

/// The records of backup repositories.
extension ClusterState {
    mutating func setRepository(
        _ repository: BackupRepository, at location: String, _ login: BackupLogin?, _ place: CommandPlace
    ) throws(CommandRejection) {
        if let mistake = RepositoryLocation(location).mistake { throw .invalidSetting(mistake) }
        guard let backups else { throw .invalidSetting("The cluster has no backup key yet. Add the repository again.") }
        let isNew = !backups.locations.contains(location)
        guard !isNew || backups.locations.count < Self.mostRepositories else {
            throw .invalidSetting(
                "A cluster can have at most \(Self.mostRepositories) backup repositories. Remove one with: "
                    + "apus backup repository remove LOCATION")
        }
        var record = repository
        if let former = backups.repositories?[location], former.id == nil || former.id == repository.id { record.check = former.check }
        store(record, at: location)
        setLogin(login, of: location)
        if isNew { recordEvent(.repositoryAdded, with: ["repository": location], at: place) }
    }

    mutating func removeRepository(at location: String, _ place: CommandPlace) throws(CommandRejection) {
        try requireRepository(at: location)
        if let plan = backups?.plans.values.filter({ $0.plan.repository == location }).map(\.plan.name).min() {
            throw .invalidSetting("The backup plan \(plan) writes to \(location). Change or remove the plan first.")
        }
        guard neededBackups(in: location).isEmpty else {
            throw .invalidSetting("A VM is still being restored from \(location). Wait until the restore is complete.")
        }
        backups?.repositories?[location] = nil
        backups?.logins?[location] = nil
        recordEvent(.repositoryRemoved, with: ["repository": location], at: place)
    }

    mutating func recordCheck(_ check: RepositoryCheck, of location: String, _ place: CommandPlace) throws(CommandRejection) {
        try requireRepository(at: location)
        var record = backups?.repositories?[location] ?? BackupRepository(id: nil)
        if let findings = LegacyEventText.findings(of: check) {
            let isKnown = record.check.map { !$0.hasPassed && $0.damaged == check.damaged && persists(check.problem, since: $0.problem) }
            if findings != record.check.flatMap(LegacyEventText.findings), isKnown != true {
                let reason = hasLevel(Self.eventCodeLevel) ? check.problem : findings
                recordEvent(.repositoryCheckFailed, .warning, with: check.eventFields(repository: location), reason: reason, at: place)
            }
        } else if record.check?.hasPassed == false {
            recordEvent(.repositoryCheckPassed, with: ["repository": location], at: place)
        }
        record.check = check
        store(record, at: location)
        let names = Dictionary(machines.values.map { ($0.machine.definition.id, $0.name) }) { min($0, $1) }
        for fallback in check.fallbacks ?? [] where backups?.plans[fallback.plan]?.plan.repository == location {
            // A backup that was made during the check is newer. The repository stores whole seconds.
            guard let name = names[fallback.vm], let madeAt = machines[name]?.backups?[fallback.plan]?.madeAt,
                madeAt.rawValue / 1_000 <= fallback.damagedAt.rawValue / 1_000
            else { continue }
            // This text is replicated state. Do not reword it.
            machines[name]?.backups?[fallback.plan] = BackupRecord(madeAt: fallback.intactAt, problem: "The newest backup was damaged.")
        }
    }

    /// Keeps the repository of a plan from before level 11 known when the plan leaves it.
    mutating func rememberRepository(at location: String) {
        if hasLevel(Self.repositoryLevel), backups?.repositories?[location] == nil { store(BackupRepository(id: nil), at: location) }
    }

    mutating func setLogin(_ login: BackupLogin?, of location: String) {
        guard let login else { return }
        let logins = backups?.logins ?? [:]
        backups?.logins = logins.merging([location: login]) { $1 }
    }

    private static let mostRepositories = 2 * BackupPlan.mostInCluster

    private func requireRepository(at location: String) throws(CommandRejection) {
        guard backups?.locations.contains(location) == true else {
            throw .invalidSetting("The cluster has no backup repository \(location). See: apus backup repository list")
        }
    }

    private mutating func store(_ record: BackupRepository, at location: String) {
        let records = backups?.repositories ?? [:]
        backups?.repositories = records.merging([location: record]) { $1 }
    }
}

extension RepositoryCheck {
    fileprivate func eventFields(repository: String) -> [String: String?] {
        let vms = Set(damaged.compactMap(\.machine?.rawValue)).sorted()
        let limit = 10
        return [
            "repository": repository, "damaged": damaged.isEmpty ? nil : String(damaged.count),
            "vms": vms.isEmpty ? nil : vms.prefix(limit).eventField, "moreVMs": vms.count > limit ? String(vms.count - limit) : nil,
            "configuration": String(damaged.contains { $0.machine == nil }),
        ]
    }
}
