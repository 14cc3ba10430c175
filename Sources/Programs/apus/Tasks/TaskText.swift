import ClusterAPI
import ClusterModel
import Foundation

/// Formats tasks for the terminal.
enum TaskText {
    static func id(_ task: ClusterTask) -> String { task.id.uuidString.prefix(8).lowercased() }
    static func state(_ task: ClusterTask) -> String { task.outcome == .cancelled ? "canceled" : task.outcome?.rawValue ?? "running" }
    static func user(_ task: ClusterTask) -> String? { task.requestedBy == Requester.nobody ? "(cluster)" : task.requestedBy }

    /// For example, `42% of 10 GiB, 120 MiB/s, 49 s left`; nil if the task reports no progress.
    static func progress(_ task: ClusterTask) -> String? {
        let total = task.totalBytes.map { " of \(Units.bytes($0))" } ?? ""
        let percent: String? = task.fraction.map { "\(Int(min(max($0, 0), 1) * 100))%\(total)" }
        let remaining: String? = task.remainingSeconds.flatMap { $0 > 0 ? "\(Units.milliseconds($0 * 1_000)) left" : nil }
        let parts = [task.step, percent, task.bytesPerSecond.map { Units.rate($0) }, remaining].compactMap(\.self)
        return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }

    /// The commands that apply to a running task.
    static func commands(for task: ClusterTask) -> String {
        "To follow it, run `apus task follow \(id(task))`."
            + (task.canCancel == true ? " To cancel it, run `apus task cancel \(id(task))`." : "")
    }

    static func details(_ task: ClusterTask) -> String {
        Table.list([
            ("ID", task.id.uuidString.lowercased()),
            ("Task", task.title),
            ("User", user(task)),
            ("Node", task.node?.rawValue),
            ("Started", Units.time(task.startedAt)),
            ("Finished", task.endedAt.map { Units.time($0) }),
            ("Status", state(task)),
            ("Details", task.problem ?? progress(task)),
        ])
    }
}
