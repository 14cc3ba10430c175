import ClusterAPI
import ClusterModel
import Foundation

/// Formats rehearsal schedules and results.
enum RehearsalText {
    static func list(_ statuses: [RehearsalStatus]) -> String {
        var table = Table("REHEARSAL", "VMS", "SCHEDULE", "RESULT", "RECOVERY TIME", "COMPLETED", "NEXT RUN")
        for status in statuses {
            table.add(
                status.schedule.name.rawValue, status.schedule.vms.description, timing(status.schedule), status.verdict.rawValue,
                duration(status.result?.recoverySeconds), status.completedAt.map(Units.time), next(status))
        }
        return table.text(none: "No rehearsal is scheduled. To add one, run: apus replica rehearsal add weekly")
    }

    static func details(_ status: RehearsalStatus) -> String {
        let (schedule, result) = (status.schedule, status.result)
        let vms: String = schedule.vms.names?.map(\.rawValue).joined(separator: ", ") ?? schedule.vms.description
        let facts: [(String, String?)] = [
            ("Rehearsal", schedule.name.rawValue), ("Tests", vms), ("Schedule", "\(timing(schedule)) (\(schedule.timeZone))"),
            ("Result", status.verdict.rawValue), ("Problem", result?.problem), ("Completed", status.completedAt.map(Units.time)),
            ("Recovery time", duration(result?.recoverySeconds)), ("Copy time", duration(result?.copySeconds)),
            ("Last attempt", status.abortReason), ("Next run", status.waitReason ?? next(status)),
            ("Task", status.task?.uuidString.lowercased()),
        ]
        let rows: [[String?]] = (result?.vms ?? []).map { vm in
            [
                vm.name.rawValue, vm.recoverySeconds == nil ? "no" : "yes", duration(vm.recoverySeconds), duration(vm.dataLossSeconds),
                vm.problem,
            ]
        }
        return Table.list(facts)
            + (rows.isEmpty ? "" : "\n\n" + Table.text(["VM", "VERIFIED", "RECOVERY TIME", "DATA LOSS", "NOTE"], rows))
    }

    /// `every Sunday at 04:00`.
    static func timing(_ schedule: RehearsalSchedule) -> String {
        "every \(schedule.weekday?.rawValue.capitalized ?? "day") at \(BackupPlan.time(ofMinute: schedule.minute))"
    }

    private static func next(_ status: RehearsalStatus) -> String? {
        if let phase = status.phase { return phase == .cleanup ? "removing the copies" : "in progress" }
        return status.waitReason == nil ? status.nextAt.map(Units.time) : "waiting"
    }

    private static func duration(_ seconds: Int?) -> String? { seconds.map { ReplicaUnits.duration(Double($0)) } }
}
