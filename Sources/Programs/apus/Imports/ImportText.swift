import ClusterAPI
import ClusterModel

/// Formats imports and source hosts for the terminal.
enum ImportText {
    static func table(_ imports: [ImportStatus]) -> String {
        var table = Table("VM", "NODE", "SOURCE", "PHASE", "STATUS")
        for status in imports {
            table.add(status.name.rawValue, status.node.rawValue, status.source, status.phase.rawValue, status.problem ?? progress(status))
        }
        return table.text(none: "There are no imports. Start one with: apus vm import SOURCE")
    }

    static func details(_ status: ImportStatus) -> String {
        var pairs: [(String, String?)] = [("VM", status.name.rawValue), ("Node", status.node.rawValue), ("Source", status.source)]
        pairs += [("Mode", status.isWarm ? "warm" : "cold"), ("Phase", status.phase.rawValue), ("Progress", progress(status))]
        pairs += [("Started", Units.time(status.startedAt)), ("Synchronized", status.syncedAt.map(Units.time))]
        pairs += [("Ended", status.endedAt.map(Units.time)), ("Cutover", cutoverTime(status)), ("Problem", status.problem)]
        return Table.list(pairs)
    }

    static func progress(_ status: ImportStatus) -> String? { status.task.flatMap(TaskText.progress) }

    private static func cutoverTime(_ status: ImportStatus) -> String? { status.cutoverSeconds.map { Units.milliseconds($0 * 1_000) } }

    /// The state of an import, and the next command.
    static func summary(_ status: ImportStatus) -> String {
        let name = status.name
        let text =
            switch status.phase {
            case .copying, .cuttingOver, .finishing, .canceling: background(name)
            case .ready where status.problem != nil:
                "\(name) was copied. Read the message below, and then run: apus import cutover \(name)"
            case .ready: "\(name) is ready for the cutover, and its disks stay in sync. Cut over with: apus import cutover \(name)"
            case .completed:
                cutoverTime(status).map { "\(name) was imported, and started \($0) after its source had powered off." }
                    ?? "\(name) was imported. See: apus vm show \(name)"
            case .canceled: "The import of \(name) was canceled."
            case .failed: "The import of \(name) failed."
            case .rolledBack: "\(name) was deleted, and its source is unlocked. Start the source VM on its host."
            }
        return text + (status.problem.map { "\n" + ImportPlan.visible($0) } ?? "")
    }

    static func background(_ name: VMName) -> String { "The import continues in the background. See: apus import show \(name)" }

    /// Explains how to give the node access to the host; nil if it has access.
    static func accessProblem(of host: ImportHost, at address: String) -> String? {
        let check = """
            Its fingerprint is \(host.hostKey ?? "unknown"). Compare it with the output of this command on that host:
              cat /etc/ssh/ssh_host_*_key.pub | ssh-keygen -lf -
            Then repeat your command with: --host-key FINGERPRINT
            """
        switch host.access {
        case .ready: return nil
        case .unknownHostKey: return "\(host.node) does not know the host key of \(address). \(check)"
        case .changedHostKey: return "The host key of \(address) has changed. Another host may be using its address. \(check)"
        case .denied: return "\(host.node) cannot log in to \(address). Add this line to ~/.ssh/authorized_keys there:\n\(host.publicKey)"
        }
    }
}
