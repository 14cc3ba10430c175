import ClusterAPI
import ClusterModel
import Foundation

enum BackupText {
    static func plans(_ plans: [BackupPlanStatus]) -> String {
        var table = Table("PLAN", "VMS", "REPOSITORY", "SCHEDULE", "RETENTION", "LAST RUN", "NEXT RUN", "NOTE")
        for status in plans {
            let late = status.machines.count(where: \.isLate)
            table.add(
                status.plan.name.rawValue, "\(status.machines.count)", status.plan.repository,
                status.plan.intervalMinutes == nil ? status.plan.time : status.plan.schedule, keeps(status.plan),
                status.run.map { $0.endedAt == nil ? "now" : Units.time($0.beganAt) }, status.nextAt.map(Units.time),
                status.repository?.findings != nil ? "the repository failed its check" : late == 0 ? nil : "\(counted(late, "VM")) overdue")
        }
        return table.text(none: "There are no backup plans. To create one, see: apus backup add --help")
    }

    private static func keeps(_ plan: BackupPlan) -> String { plan.isAppendOnly == true ? "all" : "\(plan.keep)" }

    static func plan(_ status: BackupPlanStatus) -> String {
        let (plan, run) = (status.plan, status.run)
        let last = run.map { run in
            run.endedAt.map { "\(Units.time(run.beganAt)) to \(Units.time($0)), \(counted(run.doneCount, "backup"))" }
                ?? "since \(Units.time(run.beganAt)), \(run.doneCount) completed, \(run.leftCount) remaining"
        }
        let facts = Table.list(
            [
                ("Plan", plan.name.rawValue), ("Backs up", plan.scope), ("Repository", plan.repository),
                plan.intervalMinutes == nil
                    ? ("Every day at", "\(plan.time) (\(plan.timeZone))") : ("Schedule", "\(plan.schedule) (\(plan.timeZone))"),
                ("Retention", keeps(plan)), ("Last run", last ?? "never"), ("Pruning error", run?.problem),
                ("Configuration", status.configurationProblem ?? status.configurationBackedUpAt.map(Units.time)),
                ("Next run", status.nextAt.map(Units.time)),
            ] + (status.repository.map(repositoryDetails) ?? []))
        var table = Table("VM", "LAST BACKUP", "VERIFIED", "NOTE")
        for machine in status.machines {
            table.add(
                machine.name.rawValue, machine.backedUpAt.map(Units.time),
                machine.verificationProblem == nil ? machine.verifiedAt.map(Units.time) : "no",
                machine.problem ?? (machine.isLate ? "The next backup is overdue." : nil) ?? machine.verificationProblem
                    ?? machine.unfrozen.map { "Not frozen. \($0)" })
        }
        return facts + "\n\n" + table.text(none: "The plan currently includes no VMs.")
    }

    static func backups(_ backups: [KeptBackup], none: String) -> String {
        // The ID stays the last column, which scripts read.
        let (hasSeveralVMs, hasSeveralPlaces) = (Set(backups.map(\.machineID)).count > 1, Set(backups.map(\.repository)).count > 1)
        let hasDamage = backups.contains { $0.isDamaged == true }
        func optional(_ uuid: String?, _ repository: String?, _ state: String?) -> [String?] {
            [(hasSeveralVMs, uuid), (hasSeveralPlaces, repository), (hasDamage, state)].filter(\.0).map(\.1)
        }
        let rows: [[String?]] = backups.map { backup in
            let more = optional(backup.machineID?.uuidString.lowercased(), backup.repository, backup.isDamaged == true ? "damaged" : nil)
            return [Units.time(backup.date), backup.machine.rawValue, backup.plan.rawValue] + more + [String(backup.id.prefix(8))]
        }
        let headings = ["TIME", "VM", "PLAN"] + optional("UUID", "REPOSITORY", "STATE").compactMap(\.self) + ["ID"]
        return rows.isEmpty ? none : Table.text(headings, rows)
    }

    static func repository(_ status: RepositoryStatus) -> String {
        let plans = status.plans.isEmpty ? "none" : status.plans.map(\.rawValue).joined(separator: ", ")
        let facts = Table.list(
            [("Repository", status.location), ("ID", status.id.map { String($0.prefix(8)) }), ("Plans", plans)] + repositoryDetails(status))
        let rows: [[String?]] = status.damaged.map {
            [Units.time($0.date), $0.machine?.rawValue ?? "(configuration)", String($0.id.prefix(8))]
        }
        return rows.isEmpty ? facts : facts + "\n\n" + Table.text(["DAMAGED BACKUP", "VM", "ID"], rows)
    }

    private static func repositoryDetails(_ status: RepositoryStatus) -> [(String, String?)] {
        let data = status.checkedPart.map { "part \($0) of \(RepositoryCheck.partCount) of the data" } ?? "all data"
        let check = status.checkedAt.map {
            "\(Units.time($0)), " + (status.findings.map { "failed. \($0)" } ?? "passed (structure and \(data))")
        }
        let s3: [(String, String?)] = [
            ("Region", status.s3?.region), ("Bucket lookup", status.s3?.bucketLookup?.rawValue), ("Proxy", status.s3?.proxy),
        ]
        return s3.filter { $0.1 != nil } + [("Last check", check ?? "never")] + status.warnings.map { ("Warning", $0) }
    }
}
