import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

/// Not a ``RemoteCommand``, because every failure must result in the exit code for "unknown".
struct ProtectionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "protection", abstract: "Check whether the VMs are protected, and return the verdict as an exit code.",
        discussion: """
            The command checks failover, backups, replicas and redundant links. You can use it as a plugin for Nagios, Icinga and \
            compatible systems. The exit code is 0 for OK, 1 for WARNING, 2 for CRITICAL and 3 for UNKNOWN. The verdict is also \
            UNKNOWN if the node cannot be reached. Notices and acknowledged warnings do not affect it.

            EXAMPLES
              apus cluster protection
              apus cluster protection --vms
            """)
    @Flag(help: "Also list the protection of each VM.") var vms = false
    @OptionGroup var connection: ConnectionOptions

    func run() async throws {
        let report: ProtectionReport
        do { report = try await connection.client().call(Endpoints.protection) } catch {
            let cause = (error as? APIError)?.message ?? (error as? CommandFailure)?.message ?? "\(error)"
            report = ProtectionReport(verdict: .unknown, summary: cause)
        }
        if connection.json {
            try Console.print(json: report)
        } else {
            Console.print(ProtectionText.report(report, listsVMs: vms, now: Date()))
        }
        if report.verdict != .ok { throw CommandFailure(exitCode: report.verdict.exitCode) }
    }
}

/// Formats the protection report.
enum ProtectionText {
    static func verdict(_ report: ProtectionReport) -> String { "\(report.verdict.rawValue.uppercased()): \(report.summary)" }

    /// One line for each cause, the most severe first, followed by its indented effects.
    static func lines(_ problems: [ProtectionProblem]) -> [String] {
        let causes = problems.filter { $0.causedBy == nil }.map { cause in
            (cause: cause, effects: problems.filter { $0.causedBy != nil && $0.causedBy == cause.id })
        }
        return ProtectionVerdict.allCases.reversed().flatMap { severity in
            causes.filter { (($0.effects + [$0.cause]).map(\.severity).max()) == severity }.flatMap { cause, effects in
                [line(cause, label: severity.rawValue.capitalized)] + effects.map { "  \($0.message)" }
            }
        }
    }

    static func notices(of report: ProtectionReport?) -> [String] { (report?.notices ?? []).map { line($0, label: "Notice") } }

    private static func line(_ problem: ProtectionProblem, label: String) -> String {
        let id = problem.canAcknowledge == true ? problem.id.map { "[\($0)]" } : nil
        return ["\(label):", problem.message, problem.remedy, id ?? ""].filter { !$0.isEmpty }.joined(separator: " ")
    }

    static func report(_ report: ProtectionReport, listsVMs: Bool, now: Date) -> String {
        let acknowledged = (report.acknowledgments ?? []).map {
            "Acknowledged: \($0.message) [\($0.id)]\n  \($0.user), \(age(now.timeIntervalSince($0.acknowledgedAt.date))) ago: \($0.reason)"
        }
        var sections = [([verdict(report)] + lines(report.problems) + notices(of: report) + acknowledged).joined(separator: "\n")]
        var impacts = Table("FAILURE OF", "RESULT")
        for impact in report.nodes + [report.witness].compactMap(\.self) { impacts.add(impact.node?.rawValue ?? "witness", impact.summary) }
        sections.append(impacts.text(none: ""))
        var vms = Table("VM", "FAILOVER", "BACKUP", "REPLICA")
        for vm in report.machines where listsVMs {
            vms.add(vm.name.rawValue, brief(vm.failover, now, vm.recovery), brief(vm.backup, now), brief(vm.replica, now))
        }
        return (sections + [vms.text(none: "")]).filter { !$0.isEmpty }.joined(separator: "\n\n")
    }

    /// The rows of `apus vm show`.
    static func rows(_ vm: VMProtection, now: Date) -> [(String, String?)] {
        var rows: [(String, String?)] = [("Failover", vm.failover), ("Backup", vm.backup), ("Replica", vm.replica)].map { label, status in
            (label, brief(status, now, vm.recovery) + (status.reason.map { ". \($0)" } ?? ""))
        }
        if let recovery = vm.recovery { rows.insert(("  Guest", FaultToleranceText.recovery(recovery)), at: 1) }
        return rows
    }

    private static func brief(_ status: ProtectionStatus, _ now: Date, _ recovery: RecoveryStatus? = nil) -> String {
        let verb = recovery?.outcome == .continues ? "continues" : "restarts"
        let details = [status.destination.map { "\(verb) on \($0)" }, status.newestAt.map { "\(age(now.timeIntervalSince($0))) old" }]
        return ([status.state.rawValue] + details.compactMap(\.self)).joined(separator: ", ")
    }

    private static func age(_ seconds: TimeInterval) -> String {
        let units: [(name: String, seconds: Double)] = [("days", 86_400), ("h", 3_600), ("min", 60)]
        let unit = units.first { seconds >= 2 * $0.seconds } ?? ("s", 1)
        return "\(Int(max(seconds, 0) / unit.seconds)) \(unit.name)"
    }
}
